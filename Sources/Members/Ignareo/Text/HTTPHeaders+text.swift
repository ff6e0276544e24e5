internal import HTTP

/// Values as text. Servers write file names and places in ISO-8859-1 or in UTF-8: what cannot be the one is the other,
/// and has each of its bytes still.
extension HTTPHeaders {
  var texts: [(name: String, value: String)] {
    var texts: [(name: String, value: String)] = []
    forEach { texts.append((String(decoding: $0, as: UTF8.self), Self.text($1))) }
    return texts
  }

  /// The values of the fields of that name, each as it came.
  func texts(_ name: String) -> [String] {
    let values = values(name)
    // Only what was replaced, or may have been, is looked at again.
    guard values.contains(where: { $0.utf8.contains(0xef) }) else { return values }
    return texts.filter { $0.name.lowercased() == name.lowercased() }.map(\.value)
  }

  private static func text(_ value: ArraySlice<UInt8>) -> String {
    String(validating: value, as: UTF8.self)
      ?? String(String.UnicodeScalarView(value.lazy.map { Unicode.Scalar($0) }))
  }
}
