internal import HTTP

/// Decodes header values as text. Servers send file names and locations in either UTF-8 or ISO-8859-1. A value that is
/// not valid UTF-8 is decoded as ISO-8859-1, which preserves every byte.
extension HTTPHeaders {
  var texts: [(name: String, value: String)] {
    var texts: [(name: String, value: String)] = []
    forEach { texts.append((String(decoding: $0, as: UTF8.self), Self.text($1))) }
    return texts
  }

  /// Returns the decoded value of each field with the given name, without joining the values.
  func texts(_ name: String) -> [String] {
    let values = values(name)
    // Decode again only if a value may contain the replacement character U+FFFD, whose UTF-8 starts with 0xEF.
    guard values.contains(where: { $0.utf8.contains(0xef) }) else { return values }
    return texts.filter { $0.name.lowercased() == name.lowercased() }.map(\.value)
  }

  private static func text(_ value: ArraySlice<UInt8>) -> String {
    String(validating: value, as: UTF8.self)
      ?? String(String.UnicodeScalarView(value.lazy.map { Unicode.Scalar($0) }))
  }
}
