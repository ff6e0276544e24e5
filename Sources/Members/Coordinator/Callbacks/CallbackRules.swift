/// How callbacks are made.
struct CallbackRules: Sendable {
  /// Calls under way, in all and to one server: a server that does not answer holds up its own alone.
  var atOnce = 16
  var atOnceToOne = 4
  /// One call, from the name's look-up to the answer's end.
  var timeout: Duration = .seconds(30)
  /// The pause after the first call that failed; each further one is twice as long, up to the longest. Chance shortens
  /// each by up to a half.
  var firstPause: Duration = .seconds(1)
  var longestPause: Duration = .seconds(900)
  /// From the batch's end; one call is made however late it is.
  var givesUpAfter: Duration = .seconds(86_400)
  /// Signs, where there is one.
  var secret: CallbackSecret?

  /// - Parameter calls: made so far, one or more.
  func pause(after calls: Int, using random: inout some RandomNumberGenerator) -> Duration {
    let doublings = min(calls - 1, 30)
    let whole = min(firstPause * (1 << doublings), longestPause)
    return whole * Double.random(in: 0.5...1, using: &random)
  }

  /// A callback's URL as those see it who may list batches: without its user, its password and its query, which may
  /// hold a token.
  static func shown(_ url: String) -> String {
    let end = url.firstIndex { $0 == "?" || $0 == "#" } ?? url.endIndex
    var shown = String(url[..<end])
    if let slash = shown.firstIndex(of: "/"), let start = shown.index(slash, offsetBy: 2, limitedBy: shown.endIndex) {
      let path = shown[start...].firstIndex(of: "/") ?? shown.endIndex
      if let at = shown[start..<path].lastIndex(of: "@") { shown.replaceSubrange(start..<at, with: "***") }
    }
    return end < url.endIndex ? shown + "?***" : shown
  }
}
