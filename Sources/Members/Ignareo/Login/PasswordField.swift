internal import HTML
internal import JSON
internal import Net

/// Finds the field by which a login form is recognized.
enum PasswordField {
  private static let selector = try? Selector("input[type=password]")
  private static let signs = [#"type="password"#, "type='password", "type=password"].map { Array($0.utf8) }
  /// The size of the start of a page that is parsed on the event loop, if it contains one of the `signs`.
  static let searchedBytes = Limits.answerReadAtOnce

  static func isIn(_ response: HTTPClientResponse) -> Bool {
    guard response.head.isPage else { return false }
    let start = response.body.prefix(searchedBytes).map { $0 &- 0x41 < 26 ? $0 | 0x20 : $0 }
    guard signs.contains(where: { start[...].firstMatch(of: $0) != nil }) else { return false }
    var work = Limits.pageStepsOnLoop
    return selector?.values(in: HTMLDocument(start), limit: 1, work: &work)?.isEmpty == false
  }
}
