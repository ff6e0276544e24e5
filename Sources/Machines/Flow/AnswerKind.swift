package import JSON

/// What an answer is, in the words of a message: whoever reads it shall not look for a field in a login page.
package struct AnswerKind: Sendable {
  let status: Int
  /// Without parameters; empty where the server names none.
  let mediaType: String

  private static let longestType = 60

  package init(status: Int, contentType: String?) {
    let type = (contentType ?? "").prefix { $0 != ";" }.prefix(Self.longestType)
    (self.status, mediaType) = (status, type.filter { $0 != " " }.lowercased())
  }

  /// `an HTML page (text/html, 200, 'Please log in')`
  func text(of body: [UInt8], sized: Bool = false) -> String {
    let facts = mediaType.isEmpty ? "\(status)" : "\(mediaType), \(status)"
    if body.isEmpty { return "an empty body (\(facts))" }
    guard isPage(body) else { return "a string of \(body.count) bytes (\(facts))" }
    let words = PageText.beginning(of: body)
    return "an HTML page\(sized ? " of \(body.count) bytes" : "") (\(facts)\(words.isEmpty ? "" : ", '\(words)'"))"
  }

  /// `an HTML page (text/html, 200, 'Please log in') where JSON was expected`
  package func insteadOfJSON(_ body: [UInt8], _ error: JSONError) -> String {
    let start = body.first { $0 > 0x20 }
    let isMeantAsJSON = start == UInt8(ascii: "{") || start == UInt8(ascii: "[")
    return "\(text(of: body)) where JSON was expected\(isMeantAsJSON ? ": \(error)" : "")"
  }

  private func isPage(_ body: [UInt8]) -> Bool {
    if mediaType.contains("html") { return true }
    let start = String(decoding: body.prefix(200), as: UTF8.self).drop(while: \.isWhitespace).prefix(9).lowercased()
    return start.hasPrefix("<html") || start.hasPrefix("<!doctype")
  }
}
