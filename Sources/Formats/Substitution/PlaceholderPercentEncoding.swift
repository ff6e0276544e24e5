/// Percent-encoding and decoding (RFC 3986, section 2) of values that are substituted into URLs.
package enum PlaceholderPercentEncoding {
  /// Percent-encodes every byte except the unreserved characters.
  package static func encoded(_ text: [UInt8]) -> [UInt8] { encoded(text) { _ in false } }

  /// Encodes `text` as the entire value of a query parameter. This encodes the delimiters that would end the value,
  /// such as `&`, and the characters that are invalid in a URL. It preserves `+` and escapes such as `%20`, because the
  /// text may already be encoded.
  package static func queryValue(_ text: [UInt8]) -> [UInt8] {
    encoded(text) { index in
      text[index] == UInt8(ascii: "%") ? isEscape(text, at: index) : allowedInQuery.contains(text[index])
    }
  }

  /// Encodes a cell of an input table, such as a CSV file, as the value of a query parameter. Unlike `queryValue(_:)`,
  /// this also encodes `=`, every `%`, and `+`, which the server would read as a space.
  ///
  /// As an exception, text that looks encoded already, such as `caf%C3%A9+au+lait`, is returned unchanged. Text looks
  /// encoded if it contains a percent-escape and `queryValue(_:)` would not change it.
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

  /// Returns whether `text` appears to be unencoded but contains a `%` and two hexadecimal digits, which a server would
  /// decode. Examples are the `%de` in `10%deal` and the `%25` in `5%25 off`.
  static func hasAccidentalEscape(_ text: [UInt8]) -> Bool {
    let escaped = text.indices.compactMap { escapedByte(text, at: $0) }
    guard !escaped.isEmpty else { return false }
    // Any of these shows that the text is not the output of an encoder:
    // - an escaped letter or digit
    // - a `%` that starts no escape
    // - an unescaped space, control character or non-ASCII byte
    // - escapes that decode to invalid UTF-8
    return escaped.contains(where: \.isAlphanumeric) || escaped.count < text.count { $0 == UInt8(ascii: "%") }
      || text.contains { $0 <= 0x20 || $0 >= 0x7f } || String(validating: decoded(text), as: UTF8.self) == nil
  }

  private static func escapedByte(_ text: [UInt8], at index: Int) -> UInt8? {
    guard text[index] == UInt8(ascii: "%"), isEscape(text, at: index) else { return nil }
    return UInt8(String(decoding: text[(index + 1)...(index + 2)], as: UTF8.self), radix: 16)
  }

  /// The reserved characters that can stay unencoded in a query value. `;` is not in this set, because older servers
  /// treat it like `&`.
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

  /// Returns whether `byte` is a hexadecimal digit. 0x30 is `0`, `| 0x20` lowercases a letter, and 0x61 is `a`.
  private static func isHexDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 6 }

  private static func isUnreserved(_ byte: UInt8) -> Bool {
    byte.isAlphanumeric || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
      || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "~")
  }
}
