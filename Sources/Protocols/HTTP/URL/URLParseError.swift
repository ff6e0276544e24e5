/// An error from parsing a URL.
package struct URLParseError: Error, Equatable, Sendable {
  /// The reason, such as "it has no host", worded to follow the prefix `"<URL>" is not a valid URL: `. The reason must
  /// not quote a part of the URL that may be secret, such as the password or the query.
  package let text: String
  /// Whether the error is an invalid host name or IP address, as opposed to any other syntax error.
  package private(set) var isInvalidHost = false

  package init(text: String) { self.text = text }

  package static func host(_ host: ArraySlice<UInt8>, _ reason: String = "bad hostname") -> URLParseError {
    let name = String(decoding: host.prefix(255), as: UTF8.self)
    var error = URLParseError(
      text: host.contains(Octet.space)
        ? "its host name contains a space" : "its host \"\(name)\" is invalid: \(reason)")
    error.isInvalidHost = true
    return error
  }

  /// Returns the error for a control character in a URL.
  ///
  /// - Parameter position: the 1-based position of `byte` in the URL, counted in characters.
  static func control(_ byte: UInt8, at position: Int) -> URLParseError {
    let escape = PercentEncoding.encoded(String(UnicodeScalar(byte)))
    let name =
      switch byte {
      case 0: "a NUL byte"
      case Octet.tab: "a tab"
      case Octet.lineFeed: "a line feed"
      case Octet.carriageReturn: "a carriage return"
      default: "the control character 0x\(escape.dropFirst())"
      }
    return URLParseError(
      text: "its character \(position) is \(name), which is not allowed in a URL; remove it, or write \(escape)")
  }
}
