/// The concurrency limits, timeout, retry backoff and signing key for callbacks (the webhooks sent when a batch ends).
struct CallbackRules: Sendable {
  /// The maximum number of concurrent calls in total.
  var maxConcurrentCalls = 16
  /// The maximum number of concurrent calls to one server, so that an unresponsive server delays only its own
  /// callbacks.
  var maxConcurrentCallsPerServer = 4
  /// The timeout of one call, from the DNS lookup to the end of the response.
  var timeout: Duration = .seconds(30)
  /// The delay after the first failed call. It doubles with each failure, up to `maxBackoff`. Random jitter shortens
  /// each delay by up to half.
  var initialBackoff: Duration = .seconds(1)
  var maxBackoff: Duration = .seconds(900)
  /// How long after the batch's end to keep retrying. The first call is always made, however late.
  var givesUpAfter: Duration = .seconds(86_400)
  /// The key for signing requests. If nil, they are not signed.
  var secret: CallbackSecret?

  /// Returns the delay before the next call.
  ///
  /// - Parameter calls: the number of calls made so far, at least 1.
  func backoff(after calls: Int, using random: inout some RandomNumberGenerator) -> Duration {
    let doublings = min(calls - 1, 30)
    let delay = min(initialBackoff * (1 << doublings), maxBackoff)
    return delay * Double.random(in: 0.5...1, using: &random)
  }

  /// Redacts a callback URL for clients that may list batches. Masks the user name, the password and the query, which
  /// may contain a token.
  static func redacted(_ url: String) -> String {
    let end = url.firstIndex { $0 == "?" || $0 == "#" } ?? url.endIndex
    var redacted = String(url[..<end])
    // Skip the `//` after the scheme, and mask everything before an `@` in the host part.
    if let slash = redacted.firstIndex(of: "/"),
      let start = redacted.index(slash, offsetBy: 2, limitedBy: redacted.endIndex)
    {
      let path = redacted[start...].firstIndex(of: "/") ?? redacted.endIndex
      if let at = redacted[start..<path].lastIndex(of: "@") { redacted.replaceSubrange(start..<at, with: "***") }
    }
    return end < url.endIndex ? redacted + "?***" : redacted
  }
}
