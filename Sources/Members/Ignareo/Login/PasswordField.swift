internal import HTML
internal import JSON
internal import Net

/// Finds the field by which a login form is recognized.
enum PasswordField {
  private static let selector = try? Selector(#"input[type="password" i]"#)
  private static let spellings = ["password", "Password", "PASSWORD"].map { Array($0.utf8) }
  /// Of a page. This much is parsed on the event loop, and only if it has the word.
  static let searchedBytes = Limits.answerReadAtOnce

  static func isIn(_ response: HTTPClientResponse) -> Bool {
    let start = response.body.prefix(searchedBytes)
    guard response.head.isPage, spellings.contains(where: { start.firstMatch(of: $0) != nil }) else { return false }
    var work = Limits.pageStepsOnLoop
    return selector?.values(in: HTMLDocument(Array(start)), limit: 1, work: &work)?.isEmpty == false
  }
}
