internal import HTML
internal import JSON
internal import Net

/// Detects a login form by searching a page for a password input.
enum PasswordField {
  private static let selector = try? Selector("input[type=password]")
  /// Substrings for a cheap check that avoids parsing most pages.
  private static let markers = [#"type="password"#, "type='password", "type=password"].map { Array($0.utf8) }
  /// Only this many bytes at the start of a page are searched, because they are parsed on the event loop.
  static let maxSearchedBytes = Limits.maxBytesOnLoop

  static func isIn(_ response: HTTPClientResponse) -> Bool {
    guard response.head.isPage else { return false }
    // Convert ASCII to lowercase.
    let lowercasedPrefix = response.body.prefix(maxSearchedBytes).map { $0 &- 0x41 < 26 ? $0 | 0x20 : $0 }
    guard markers.contains(where: { lowercasedPrefix[...].firstMatch(of: $0) != nil }) else { return false }
    // A budget that bounds the selector matching, which runs on the event loop.
    var work = Limits.maxPageStepsOnLoop
    return selector?.values(in: HTMLDocument(lowercasedPrefix), limit: 1, work: &work)?.isEmpty == false
  }
}
