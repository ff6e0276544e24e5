package import JSON

/// Writes JSON values as CSV cells (RFC 4180): a string as its text, `null` as an empty cell, and anything else as
/// JSON.
///
/// Text that a spreadsheet would run as a formula is prefixed with an apostrophe, because it may come from an untrusted
/// web page.
package enum SheetCell {
  package static func append(_ value: JSONValue, delimiter: UInt8, to bytes: inout [UInt8]) {
    if appendIfPlain(value.bytes.span, delimiter: delimiter, to: &bytes) { return }
    guard value.kind == .string else {
      // Locales that separate cells with semicolons use a decimal comma.
      let isDecimal = value.kind == .number && delimiter == UInt8(ascii: ";") && value.bytes.contains(UInt8(ascii: "."))
      let number = isDecimal ? value.bytes.map { $0 == UInt8(ascii: ".") ? UInt8(ascii: ",") : $0 }[...] : value.bytes
      return append(raw: number, delimiter: delimiter, to: &bytes)
    }
    let inside = value.bytes.dropFirst().dropLast()
    // Most JSON strings have no escapes, so their bytes can be used directly.
    let isPlain = !inside.contains(UInt8(ascii: "\\"))
    append(text: isPlain ? inside : Array((value.string ?? "").utf8)[...], delimiter: delimiter, to: &bytes)
  }

  /// Appends the header row.
  ///
  /// - Parameter inputCount: the number of leading headings that come from the user's input, and so get no apostrophe.
  package static func append(headings: [String], inputCount: Int, delimiter: UInt8, to bytes: inout [UInt8]) {
    for (index, heading) in headings.enumerated() {
      if index > 0 { bytes.append(delimiter) }
      let append = index < inputCount ? Self.append(raw:delimiter:to:) : Self.append(text:delimiter:to:)
      append(ArraySlice(heading.utf8), delimiter, &bytes)
    }
    bytes += [0x0d, 0x0a]
  }

  /// The fast path. Appends the value and returns true if it is `null`, or begins with a letter or a digit and needs no
  /// quoting or unescaping.
  ///
  /// - Parameter value: a single valid JSON value.
  package static func appendIfPlain(_ value: Span<UInt8>, delimiter: UInt8, to bytes: inout [UInt8]) -> Bool {
    value.withUnsafeBufferPointer { json in
      // Only `null` begins with `n`, and it is written as an empty cell.
      if json[0] == UInt8(ascii: "n") { return true }
      let isString = json[0] == UInt8(ascii: "\"")
      let text = isString ? UnsafeBufferPointer(rebasing: json[1..<json.count - 1]) : json
      guard let first = text.first, first &- 0x30 < 10 || (first | 0x20) &- 0x61 < 26 else { return false }
      // The byte that requires the slow path: a point that must become a decimal comma, or the backslash of an escape.
      let rewritten = !isString && delimiter == UInt8(ascii: ";") ? UInt8(ascii: ".") : UInt8(ascii: "\\")
      // Without an early exit, the loop is vectorized.
      guard text.reduce(0 as UInt8, { $0 | ($1 == delimiter ? 1 : 0) | ($1 == rewritten ? 1 : 0) }) == 0 else {
        return false
      }
      bytes.append(contentsOf: text)
      return true
    }
  }

  package static func append(text: ArraySlice<UInt8>, delimiter: UInt8, to bytes: inout [UInt8]) {
    let isFormula = isFormula(text, hasDecimalCommas: delimiter == UInt8(ascii: ";"))
    append(raw: isFormula ? [UInt8(ascii: "'")] + text : text, delimiter: delimiter, to: &bytes)
  }

  /// Appends text without formula protection. This is for the user's own input, which must round-trip unchanged.
  package static func append(raw text: ArraySlice<UInt8>, delimiter: UInt8, to bytes: inout [UInt8]) {
    let quote = UInt8(ascii: "\"")
    guard text.contains(where: { $0 == quote || $0 == delimiter || $0 == 0x0a || $0 == 0x0d }) else {
      bytes += text
      return
    }
    bytes.append(quote)
    for byte in text {
      if byte == quote { bytes.append(quote) }
      bytes.append(byte)
    }
    bytes.append(quote)
  }

  /// Whether the text starts with a character that OWASP lists for CSV injection. The exception is a line feed that is
  /// not followed by `=`, `+`, `-` or `@`, because the text of many pages starts with a line feed. Whitespace before
  /// those four characters is ignored, because spreadsheets can be configured to trim it.
  private static func isFormula(_ text: ArraySlice<UInt8>, hasDecimalCommas: Bool) -> Bool {
    // 0xef is the first UTF-8 byte of the full-width signs.
    guard text.count > 1, let first = text.first, first <= 0x20 || "=+-@".utf8.contains(first) || first == 0xef else {
      return false
    }
    let inside = text.drop { " \t\r\n".utf8.contains($0) }
    guard !startsWithFullWidthSign(inside) else { return true }
    guard inside.count > 1, let sign = inside.first, "=+-@".utf8.contains(sign) else {
      // No sign follows, so only a leading tab or carriage return makes the text a formula.
      return (first == 0x09 || first == 0x0d) && !isNumber(inside, hasDecimalCommas)
    }
    // A signed number is not a formula.
    return !isNumber(sign == UInt8(ascii: "+") ? inside.dropFirst() : inside, hasDecimalCommas)
  }

  private static func isNumber(_ text: ArraySlice<UInt8>, _ hasDecimalCommas: Bool) -> Bool {
    let digits = hasDecimalCommas ? text.map { $0 == UInt8(ascii: ",") ? UInt8(ascii: ".") : $0 }[...] : text
    return (try? JSONValue.parse(digits))?.kind == .number
  }

  /// Whether the text is a full-width `＝`, `＋`, `－` or `＠`, as typed on Japanese keyboards, followed by more text.
  private static func startsWithFullWidthSign(_ text: ArraySlice<UInt8>) -> Bool {
    text.count > 3 && ["＝", "＋", "－", "＠"].contains { text.starts(with: $0.utf8) }
  }
}
