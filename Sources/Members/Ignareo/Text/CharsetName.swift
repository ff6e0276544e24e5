/// Case-insensitive byte searches that extract a charset name from text such as `text/html; charset="utf-8"`.
enum CharsetName {
  /// Returns the value after `name=`, without quotes. Parsing is as lenient as in browsers, because some servers send
  /// the parameter twice or follow it with a comma.
  static func value(of name: StaticString, in text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    var start = text.startIndex
    while let end = find(name, in: text[start...]) {
      start = end
      let remainder = text[end...].drop(while: isWhitespace)
      guard remainder.first == UInt8(ascii: "=") else { continue }
      let value = remainder.dropFirst().drop(while: isWhitespace)
      if let quote = value.first, quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'") {
        return value.dropFirst().prefix { $0 != quote }
      }
      return value.prefix { !isWhitespace($0) && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
    }
    return nil
  }

  /// Returns the index just past the first occurrence of `name`, ignoring the case of `text`. `name` must be lowercase.
  static func find(_ name: StaticString, in text: ArraySlice<UInt8>) -> Int? {
    for index in text.indices where matches(name, at: index, in: text) { return index + name.utf8CodeUnitCount }
    return nil
  }

  /// Whether the lowercase `name` occurs in `text` at the given index, ignoring the case of `text`.
  static func matches(_ name: StaticString, at index: Int, in text: ArraySlice<UInt8>) -> Bool {
    let count = name.utf8CodeUnitCount
    guard index + count <= text.endIndex else { return false }
    // Guarded by: the lifetime of a `StaticString`, whose bytes stay valid as long as the program runs.
    let nameBytes = name.utf8Start
    for offset in 0..<count {
      let byte = text[index + offset]
      // Setting bit 0x20 converts an uppercase ASCII letter to lowercase.
      guard byte == nameBytes[offset] || ((0x41...0x5a).contains(byte) && byte | 0x20 == nameBytes[offset]) else {
        return false
      }
    }
    return true
  }

  /// Whether the byte is ASCII whitespace as HTML defines it.
  static func isWhitespace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) && byte != 0x0b }
}
