/// Percent-encoding: RFC 3986, section 2.
package enum PercentCode {
  /// All but the unreserved characters.
  package static func encoded(_ text: [UInt8]) -> [UInt8] { encoded(text) { _ in false } }

  /// For a text that is all of a query parameter's value. What would cut it short there is encoded, and what no URL may
  /// have; what may be encoded already, `+` and `%20`, stays as it is.
  package static func queryValue(_ text: [UInt8]) -> [UInt8] {
    encoded(text) { place in
      text[place] == UInt8(ascii: "%") ? isEscape(text, at: place) : staysInQuery.contains(text[place])
    }
  }

  /// For input data, which the server must read as it is written, `+` included. Only a text that is percent-encoded
  /// throughout, such as `caf%C3%A9+au+lait`, is taken to be encoded already.
  package static func queryValue(cell text: [UInt8]) -> [UInt8] {
    if text.contains(UInt8(ascii: "%")), queryValue(text) == text { return text }
    return encoded(text) { !"+=".utf8.contains(text[$0]) && staysInQuery.contains(text[$0]) }
  }

  static func decoded(_ text: [UInt8]) -> [UInt8] {
    var (result, index) = ([UInt8](), 0)
    while index < text.count {
      let byte = escapedByte(text, at: index)
      result.append(byte ?? text[index])
      index += byte == nil ? 1 : 3
    }
    return result
  }

  /// Whether a server would decode a part of a text that no encoder has written, such as `10%deal` or `5%25 off`.
  static func hasAccidentalEscape(_ text: [UInt8]) -> Bool {
    let escaped = text.indices.compactMap { escapedByte(text, at: $0) }
    guard !escaped.isEmpty else { return false }
    return escaped.contains(where: \.isAlphanumeric) || escaped.count < text.count { $0 == UInt8(ascii: "%") }
      || text.contains { $0 <= 0x20 || $0 >= 0x7f } || String(validating: decoded(text), as: UTF8.self) == nil
  }

  private static func escapedByte(_ text: [UInt8], at index: Int) -> UInt8? {
    guard text[index] == UInt8(ascii: "%"), isEscape(text, at: index) else { return nil }
    return UInt8(String(decoding: text[(index + 1)...(index + 2)], as: UTF8.self), radix: 16)
  }

  /// `;` is not among them: older servers take it for `&`.
  private static let staysInQuery = Set("+!$'()*,:@/?=".utf8)

  @inline(__always)
  private static func encoded(_ text: [UInt8], _ stays: (Int) -> Bool) -> [UInt8] {
    let digits = Array("0123456789ABCDEF".utf8)
    var result: [UInt8] = []
    result.reserveCapacity(text.count)
    for place in text.indices {
      let byte = text[place]
      if isUnreserved(byte) || stays(place) {
        result.append(byte)
      } else {
        result.append(UInt8(ascii: "%"))
        result.append(digits[Int(byte >> 4)])
        result.append(digits[Int(byte & 15)])
      }
    }
    return result
  }

  private static func isEscape(_ text: [UInt8], at place: Int) -> Bool {
    place + 2 < text.count && isHexDigit(text[place + 1]) && isHexDigit(text[place + 2])
  }

  private static func isHexDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 6 }

  private static func isUnreserved(_ byte: UInt8) -> Bool {
    byte.isAlphanumeric || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
      || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "~")
  }
}
