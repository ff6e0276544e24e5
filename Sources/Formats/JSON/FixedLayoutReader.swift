/// A fast-path reader for JSON whose exact layout is known in advance, because its producer always writes it the same
/// way.
///
/// The caller consumes the expected tokens one by one, which is several times faster than general parsing. If the input
/// does not match, the caller starts over with `JSONValue.parse`.
package struct FixedLayoutReader {
  private let bytes: ArraySlice<UInt8>
  /// The offset of the next unread byte, relative to the start of `bytes`.
  private var offset = 0

  package init(_ bytes: ArraySlice<UInt8>) { self.bytes = bytes }

  package var isAtEnd: Bool { offset == bytes.count }

  /// Consumes `text` if it comes next, and returns whether it did.
  package mutating func skip(_ text: StaticString) -> Bool { skip(text.bytes) }

  package mutating func skip(_ text: [UInt8]) -> Bool { text.withUnsafeBufferPointer { skip($0) } }

  @inline(__always)
  private mutating func skip(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
    guard StringScan.has(text, at: offset, in: bytes.span) else { return false }
    offset += text.count
    return true
  }

  /// Reads an ASCII string without escapes. Returns nil if anything else comes next.
  package mutating func plainString() -> JSONValue? {
    guard offset < bytes.count, bytes.span[offset] == ASCII.quote else { return nil }
    let end = StringScan.endOfPlainText(bytes.span, from: offset + 1)
    guard end < bytes.count, bytes.span[end] == ASCII.quote else { return nil }
    return JSONValue(trusted: bytes[offsets: exchange(&offset, with: end + 1)..<end + 1])
  }

  /// Reads a non-negative integer. It consumes at most 18 digits, so that the result fits in an `Int`, and leaves any
  /// further digits unread. Returns nil if no digit comes next, or if the number has a leading zero, as `01` does.
  package mutating func nonNegativeInteger() -> Int? {
    let bytes = bytes
    let span = bytes.span
    var value = 0
    let start = offset
    while offset < span.count, ASCII.isDigit(span[offset]), offset - start < 18 {
      value = value &* 10 &+ Int(span[offset] &- ASCII.zero)
      offset += 1
    }
    guard offset > start, offset == start + 1 || span[start] != ASCII.zero else { return nil }
    return value
  }

  package mutating func number() -> Double? {
    guard offset < bytes.count, let end = try? Grammar.number(bytes.span, from: offset) else { return nil }
    let range = exchange(&offset, with: end)..<end
    if let exact = JSONValue.exactDouble(bytes.span.extracting(range)) { return exact }
    return JSONValue(trusted: bytes[offsets: range]).double
  }

  /// Reads and validates a JSON value of any type. Returns nil if the value is invalid or is nested more than
  /// `depthLimit` levels deep.
  package mutating func value(depthLimit: Int) -> JSONValue? {
    guard let end = try? Grammar.value(bytes.span, from: offset, remainingDepth: depthLimit) else { return nil }
    defer { offset = end }
    return JSONValue(trusted: bytes[bytes.startIndex + offset..<bytes.startIndex + end])
  }
}
