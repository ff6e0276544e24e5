/// Percent-encoding and decoding (RFC 3986, section 2) of values that are substituted into URLs.
package enum PlaceholderPercentEncoding {
  /// Percent-encodes every byte except the unreserved characters.
  package static func encoded(_ text: [UInt8]) -> [UInt8] { encoded(text) { _ in false } }

  /// Encodes `text` as the entire value of a query parameter. Delimiters that would end the value and characters that
  /// are invalid in a URL are encoded. `+` and escapes such as `%20` are preserved, because the text may already be
  /// encoded.
  package static func queryValue(_ text: [UInt8]) -> [UInt8] {
    encoded(text) { index in
      text[index] == UInt8(ascii: "%") ? isEscape(text, at: index) : allowedInQuery.contains(text[index])
    }
  }

  /// Encodes a cell of an input table, such as a CSV file, as the value of a query parameter. `+` is encoded too, so
  /// that the server does not read it as a space. Only text that contains a percent-escape and needs no further
  /// encoding, such as `caf%C3%A9+au+lait`, is assumed to be encoded already and left unchanged.
  package static func queryValue(cell text: [UInt8]) -> [UInt8] {
    if text.contains(UInt8(ascii: "%")), queryValue(text) == text { return text }
    return encoded(text) { !"+=".utf8.contains(text[$0]) && allowedInQuery.contains(text[$0]) }
  }

  /// Decodes all percent-escapes. `+` and a `%` that starts no escape are left unchanged.
  static func decoded(_ text: [UInt8]) -> [UInt8] {
    var result = [UInt8]()
    var index = 0
    while index < text.count {
      let byte = escapedByte(text, at: index)
      result.append(byte ?? text[index])
      index += byte == nil ? 1 : 3
    }
    return result
  }

  /// Returns whether `text` appears to be unencoded but contains a sequence that a server would decode, as `10%deal`
  /// and `5%25 off` do.
  static func hasAccidentalEscape(_ text: [UInt8]) -> Bool {
    let escaped = text.indices.compactMap { escapedByte(text, at: $0) }
    guard !escaped.isEmpty else { return false }
    // Each of these is a sign that no encoder produced the text: an escaped letter or digit, a `%` that starts no
    // escape, an unescaped space, control character or non-ASCII byte, or escapes that decode to invalid UTF-8.
    return escaped.contains(where: \.isAlphanumeric) || escaped.count < text.count { $0 == UInt8(ascii: "%") }
      || text.contains { $0 <= 0x20 || $0 >= 0x7f } || String(validating: decoded(text), as: UTF8.self) == nil
  }

  private static func escapedByte(_ text: [UInt8], at index: Int) -> UInt8? {
    guard text[index] == UInt8(ascii: "%"), isEscape(text, at: index) else { return nil }
    return UInt8(String(decoding: text[(index + 1)...(index + 2)], as: UTF8.self), radix: 16)
  }

  /// The reserved characters that can stay unencoded in a query value. `;` is excluded because older servers treat it
  /// like `&`.
  private static let allowedInQuery = Set("+!$'()*,:@/?=".utf8)

  /// Percent-encodes every byte except the unreserved characters and the bytes for whose index `isAllowed` is true.
  @inline(__always)
  private static func encoded(_ text: [UInt8], _ isAllowed: (Int) -> Bool) -> [UInt8] {
    let digits = Array("0123456789ABCDEF".utf8)
    var result: [UInt8] = []
    result.reserveCapacity(text.count)
    for index in text.indices {
      let byte = text[index]
      if isUnreserved(byte) || isAllowed(index) {
        result.append(byte)
      } else {
        result.append(UInt8(ascii: "%"))
        result.append(digits[Int(byte >> 4)])
        result.append(digits[Int(byte & 15)])
      }
    }
    return result
  }

  /// Returns whether two hexadecimal digits follow the `%` at `index`.
  private static func isEscape(_ text: [UInt8], at index: Int) -> Bool {
    index + 2 < text.count && isHexDigit(text[index + 1]) && isHexDigit(text[index + 2])
  }

  /// Returns whether `byte` is one of the 10 digits from 0x30 or, lowercased with `| 0x20`, the 6 letters from 0x61.
  private static func isHexDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 6 }

  private static func isUnreserved(_ byte: UInt8) -> Bool {
    byte.isAlphanumeric || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
      || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "~")
  }
}
