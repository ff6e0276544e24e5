/// Decodes HTML source text: expands character references, normalizes newlines, and drops or replaces NUL.
struct TextDecoder {
  /// Whether character references are expanded, and if so, whether the rules for text or for attribute values apply.
  enum References { case none, inText, inAttribute }
  /// Whether a NUL byte is dropped or replaced with U+FFFD.
  enum NULHandling { case dropped, replaced }

  let references: References
  var nulHandling = NULHandling.replaced

  /// The decoder for text in which `&` has no special meaning, such as a comment.
  static let raw = TextDecoder(references: .none)
  static let attribute = TextDecoder(references: .inAttribute)

  /// The Windows-1252 characters that numeric references from 0x80 to 0x9F map to.
  private static let windows1252 = Array(
    "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8D}Ž\u{8F}\u{90}‘’“”•–—˜™š›œ\u{9D}žŸ".unicodeScalars)

  /// Appends the decoded text to `output` and returns the range of `output` that it occupies.
  @discardableResult
  func decode(_ source: Bytes, into output: inout [UInt8]) -> Range<Int> {
    let first = output.count
    var index = 0
    while index < source.count {
      let stop = source.find(references == .none ? "\r" : "&", "\r", "\0", from: index)
      output.append(contentsOf: source.part(index..<stop))
      guard stop < source.count else { break }
      index = stop + 1
      switch source[stop] {
      case "\r": if !source.has("\n", at: index) { output.append(0x0A) }
      case "\0": if nulHandling == .replaced { output += [0xEF, 0xBF, 0xBD] }
      default: index = decodeReference(source, at: index, into: &output)
      }
    }
    return first..<output.count
  }

  func string(_ source: Bytes) -> String {
    if source.find("&", "\r", "\0", from: 0) == source.count { return String(decoding: source, as: UTF8.self) }
    var output: [UInt8] = []
    output.reserveCapacity(source.count)
    decode(source, into: &output)
    return String(decoding: output, as: UTF8.self)
  }

  /// Decodes a character reference into `output` and returns the offset after it. `start` is the offset just after the
  /// ampersand. If there is no reference to expand, appends a literal `&` and returns `start`.
  fileprivate func decodeReference(_ source: Bytes, at start: Int, into output: inout [UInt8]) -> Int {
    if source.has("#", at: start), let (end, scalar) = Self.numericReference(source, at: start + 1) {
      UTF8.encode(scalar) { output.append($0) }
      return end
    }
    if let (end, utf8) = NamedReferences.match(source, at: start) {
      // In an attribute value, a named reference without a semicolon is not expanded if `=` or an alphanumeric
      // character follows it. For example, `&copy` in `href="?a=1&copy=2"` must not become `©`.
      let continues = source.has("=", at: end) || (end < source.count && source[end].isAlphanumeric)
      if references == .inText || source.has(";", at: end - 1) || !continues {
        output += utf8
        return end
      }
    }
    output.append(UInt8(ascii: "&"))
    return start
  }

  /// Parses the number at `start`, just after `&#`. Returns its character and the offset after the reference, or nil if
  /// there is no digit. Zero, a surrogate or a value above U+10FFFF yields U+FFFD.
  private static func numericReference(_ source: Bytes, at start: Int) -> (end: Int, scalar: Unicode.Scalar)? {
    let (radix, first): (UInt32, Int) = source.has(word: "x", at: start) ? (16, start + 1) : (10, start)
    var value = UInt32(0)
    var end = first
    while end < source.count, source[end].isAlphanumeric {
      let digit = UInt32(source[end].isLetter ? source[end].lowercased - 0x61 + 10 : source[end] - 0x30)
      guard digit < radix else { break }
      value = min(value * radix + digit, 0x11_0000)
      end += 1
    }
    guard end > first else { return nil }
    if source.has(";", at: end) { end += 1 }
    if (0x80...0x9F).contains(value) { return (end, windows1252[Int(value - 0x80)]) }
    return (end, (value == 0 ? nil : Unicode.Scalar(value)) ?? "\u{FFFD}")
  }
}

/// Decodes HTML character references in text that does not go through the tokenizer.
package enum CharacterReferences {
  /// Expands the references by the rules for attribute values. The result is not decoded again, so `&amp;lt;` becomes
  /// `&lt;` and not `<`. Newlines and NUL are left unchanged.
  package static func decoded(_ text: [UInt8]) -> [UInt8] {
    text.withUnsafeBufferPointer { source in
      var output = [UInt8]()
      var index = 0
      while let ampersand = source[index...].firstIndex(of: UInt8(ascii: "&")) {
        output += source[index..<ampersand]
        index = TextDecoder.attribute.decodeReference(source, at: ampersand + 1, into: &output)
      }
      return output + source[index...]
    }
  }
}
