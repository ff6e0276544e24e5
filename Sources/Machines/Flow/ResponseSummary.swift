package import JSON

/// Describes an HTTP response in error messages. For example, a user who expected a JSON field learns that the server
/// sent a login page instead.
package struct ResponseSummary: Sendable {
  let status: Int
  /// The media type without parameters. Empty if the response has no `Content-Type`.
  let mediaType: String

  private static let maxMediaTypeLength = 60

  package init(status: Int, contentType: String?) {
    let type = (contentType ?? "").prefix { $0 != ";" }.prefix(Self.maxMediaTypeLength)
    self.status = status
    mediaType = type.filter { $0 != " " }.lowercased()
  }

  /// Returns a description such as `an HTML page (text/html, 200, 'Please log in')`.
  ///
  /// - Parameter includesSize: whether to include the size of an HTML page.
  func text(of body: [UInt8], includesSize: Bool = false) -> String {
    let facts = mediaType.isEmpty ? "\(status)" : "\(mediaType), \(status)"
    if body.isEmpty { return "an empty body (\(facts))" }
    guard isHTML(body) else { return "a string of \(body.count) bytes (\(facts))" }
    let words = PageText.excerpt(of: body)
    return
      "an HTML page\(includesSize ? " of \(body.count) bytes" : "") (\(facts)\(words.isEmpty ? "" : ", '\(words)'"))"
  }

  /// Returns a message for a body that is not valid JSON, such as `an HTML page (text/html, 200, 'Please log in') where
  /// JSON was expected`.
  package func notJSONMessage(_ body: [UInt8], _ error: JSONError) -> String {
    let start = body.first { $0 > 0x20 }
    let isMeantAsJSON = start == UInt8(ascii: "{") || start == UInt8(ascii: "[")
    return "\(text(of: body)) where JSON was expected\(isMeantAsJSON ? ": \(error)" : "")"
  }

  private func isHTML(_ body: [UInt8]) -> Bool {
    if mediaType.contains("html") { return true }
    let start = String(decoding: body.prefix(200), as: UTF8.self).drop(while: \.isWhitespace).prefix(9).lowercased()
    return start.hasPrefix("<html") || start.hasPrefix("<!doctype")
  }
}
