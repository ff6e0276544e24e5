/// Where a text names a charset: `text/html; charset="utf-8"`.
enum CharsetName {
  /// What stands behind `name=`, quotes left off. As lenient as browsers: some servers send two of them, or a comma.
  static func value(of name: StaticString, in text: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    var start = text.startIndex
    while let end = find(name, in: text[start...]) {
      start = end
      let rest = text[end...].drop(while: isBlank)
      guard rest.first == UInt8(ascii: "=") else { continue }
      let value = rest.dropFirst().drop(while: isBlank)
      if let quote = value.first, quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'") {
        return value.dropFirst().prefix { $0 != quote }
      }
      return value.prefix { !isBlank($0) && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: ",") }
    }
    return nil
  }

  /// The place behind the first `name`, which is in lower case, whatever the case of the text.
  static func find(_ name: StaticString, in text: ArraySlice<UInt8>) -> Int? {
    for place in text.indices where stands(name, at: place, in: text) { return place + name.utf8CodeUnitCount }
    return nil
  }

  /// Without regard to the text's case.
  static func stands(_ name: StaticString, at place: Int, in text: ArraySlice<UInt8>) -> Bool {
    let count = name.utf8CodeUnitCount
    guard place + count <= text.endIndex else { return false }
    // Guarded by: a literal, which lives as long as the program.
    let letters = name.utf8Start
    for offset in 0..<count {
      let byte = text[place + offset]
      guard byte == letters[offset] || ((0x41...0x5a).contains(byte) && byte | 0x20 == letters[offset]) else {
        return false
      }
    }
    return true
  }

  /// HTML's blanks.
  static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) && byte != 0x0b }
}
