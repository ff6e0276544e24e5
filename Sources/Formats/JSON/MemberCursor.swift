/// An iterator over the members of a validated JSON object. It yields byte ranges rather than slices, which avoids
/// reference counting. It does not store the text, so every call must pass the same `bytes`.
package struct MemberCursor {
  package struct Member {
    /// The range of the name, without the quotes.
    package let name: Range<Int>
    package let hasEscape: Bool
    package let value: Range<Int>

    /// Returns whether the unescaped name equals `text`, which is plain UTF-8.
    package func isNamed(_ text: UnsafeBufferPointer<UInt8>, in bytes: Span<UInt8>) -> Bool {
      JSONKey.matches(bytes.extracting(name), hasEscape: hasEscape, text)
    }
  }

  private var offset: Int

  /// Creates a cursor for the object whose opening brace is at the offset `start`.
  @inline(__always)
  package init(at start: Int, in bytes: Span<UInt8>) { offset = Grammar.skipWhitespace(bytes, from: start &+ 1) }

  @inline(__always)
  package mutating func next(in bytes: Span<UInt8>) -> Member? {
    guard bytes[offset] != ASCII.closeBrace else { return nil }
    let stop = StringScan.endOfPlainText(bytes, from: offset &+ 1, isUTF8: true)
    let nameEnd = Skip.restOfString(bytes, from: stop)
    let colon = Grammar.skipWhitespace(bytes, from: nameEnd)
    let start = Grammar.skipWhitespace(bytes, from: colon &+ 1)
    let end = Skip.value(bytes, from: start)
    defer { offset = Skip.comma(bytes, from: end) }
    return Member(name: offset &+ 1..<nameEnd &- 1, hasEscape: stop != nameEnd &- 1, value: start..<end)
  }
}
