import Clockwork

/// Percent-encoding and decoding of URI components (RFC 3986, section 2.1).
package enum PercentEncoding {
  /// Decodes the `%XX` escapes in `bytes`. A percent sign that is not followed by two hexadecimal digits is kept as is.
  /// The result is not validated, so it may contain invalid UTF-8 or control characters.
  package static func decoded(_ bytes: some Collection<UInt8>, plusIsSpace: Bool) -> [UInt8] {
    var decoded: [UInt8] = []
    decoded.reserveCapacity(bytes.count)
    var rest = bytes.makeIterator()
    // Lookahead bytes that turn out not to be part of an escape are pushed back and read again.
    var pushedBack: [UInt8] = []
    while let byte = pushedBack.popLast() ?? rest.next() {
      guard byte == Octet.percent else {
        decoded.append(byte == Octet.plus && plusIsSpace ? Octet.space : byte)
        continue
      }
      let first = pushedBack.popLast() ?? rest.next()
      let second = first == nil ? nil : pushedBack.popLast() ?? rest.next()
      if let high = first.flatMap(Octet.hexValue), let low = second.flatMap(Octet.hexValue) {
        decoded.append(high << 4 | low)
      } else {
        decoded.append(byte)
        if let second { pushedBack.append(second) }
        if let first { pushedBack.append(first) }
      }
    }
    return decoded
  }

  /// Percent-encodes every byte except ASCII letters, digits and `-._~`. The result is safe in a path segment or a
  /// query.
  package static func encoded(_ text: some StringProtocol) -> String {
    let text = String(text)
    if text.utf8.allSatisfy(isUnreserved) { return text }
    var encoded: [UInt8] = []
    for byte in text.utf8 {
      if isUnreserved(byte) {
        encoded.append(byte)
      } else {
        appendEscaped(byte, to: &encoded)
      }
    }
    return String(decoding: encoded, as: UTF8.self)
  }

  /// Percent-encodes only the characters that a terminal would interpret.
  package static func encodingControls(in text: String) -> String {
    guard text.unicodeScalars.contains(where: \.isTerminalControl) else { return text }
    return text.unicodeScalars.map { $0.isTerminalControl ? encoded(String($0)) : String($0) }.joined()
  }

  private static func isUnreserved(_ byte: UInt8) -> Bool {
    Octet.isLetter(byte) || Octet.isDigit(byte) || byte == Octet.hyphen || byte == Octet.dot
      || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "~")
  }

  /// Returns the normalized form of `text` (RFC 3986, section 6.2.2). Escapes of unreserved characters are decoded, and
  /// other escapes get uppercase hexadecimal digits. Bytes that are not allowed in a URI are encoded, as are `#`, `'`
  /// and a `%` that begins no escape.
  package static func normalized(_ text: ArraySlice<UInt8>) -> [UInt8] {
    var normal: [UInt8] = []
    normal.reserveCapacity(text.count)
    var index = text.startIndex
    while index < text.endIndex {
      var byte = text[index]
      var isEscaped = false
      if byte == Octet.percent, index + 2 < text.endIndex, let high = Octet.hexValue(text[index + 1]),
        let low = Octet.hexValue(text[index + 2])
      {
        byte = high << 4 | low
        isEscaped = true
        index += 2
      }
      index += 1
      switch Unicode.Scalar(byte) {
      case "a"..."z", "A"..."Z", "0"..."9", "-", ".", "_", "~": normal.append(byte)
      // A reserved character stays as it was written, escaped or not. The apostrophe is reserved too, but is left to
      // `default` so that it is always encoded. Browsers encode it in a query, so `'` and `%27` must normalize to the
      // same bytes.
      case ":", "/", "?", "[", "]", "@", "!", "$", "&", "(", ")", "*", "+", ",", ";", "=":
        if isEscaped { appendEscaped(byte, to: &normal) } else { normal.append(byte) }
      default: appendEscaped(byte, to: &normal)
      }
    }
    return normal
  }

  /// Appends `byte` as `%XX`.
  static func appendEscaped(_ byte: UInt8, to bytes: inout [UInt8]) {
    func digit(_ value: UInt8) -> UInt8 { value < 10 ? Octet.zero + value : UInt8(ascii: "A") + value - 10 }
    bytes.append(Octet.percent)
    bytes.append(digit(byte >> 4))
    bytes.append(digit(byte & 15))
  }
}
