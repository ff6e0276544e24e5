/// Walks the members of a checked object by their offsets. Unlike slices, those cost no reference counting.
package struct MemberCursor {
  package struct Member {
    /// Between the quotes.
    package let name: Range<Int>
    package let hasEscape: Bool
    package let value: Range<Int>

    /// - Parameter text: UTF-8 without escapes.
    package func isNamed(_ text: UnsafeBufferPointer<UInt8>, in bytes: Span<UInt8>) -> Bool {
      JSONKey.names(bytes.extracting(name), hasEscape: hasEscape, text)
    }
  }

  private var place: Int

  /// - Parameter start: the offset of the opening brace.
  @inline(__always)
  package init(at start: Int, in bytes: Span<UInt8>) { place = Grammar.space(bytes, from: start &+ 1) }

  @inline(__always)
  package mutating func next(in bytes: Span<UInt8>) -> Member? {
    guard bytes[place] != ASCII.closeBrace else { return nil }
    let stop = StringScan.plainRun(bytes, from: place &+ 1, isUTF8: true)
    let nameEnd = Skip.restOfString(bytes, from: stop)
    let colon = Grammar.space(bytes, from: nameEnd)
    let start = Grammar.space(bytes, from: colon &+ 1)
    let end = Skip.value(bytes, from: start)
    defer { place = Skip.comma(bytes, from: end) }
    return Member(name: place &+ 1..<nameEnd &- 1, hasEscape: stop != nameEnd &- 1, value: start..<end)
  }
}
