extension JSONValue: Equatable {
  /// Compares two values semantically: numbers by value, strings after unescaping, and objects regardless of member
  /// order. If an object has duplicate member names, the last one wins. The time is linear in the length of the texts.
  @usableFromInline package static func == (left: JSONValue, right: JSONValue) -> Bool {
    if left.isIdentical(to: right) { return true }
    let left = ComparedText(left.bytes)
    let right = ComparedText(right.bytes)
    return left.compare(at: .start, to: right, at: .start) != nil
  }

  /// Returns whether the two values have byte-for-byte the same text.
  package func isIdentical(to other: JSONValue) -> Bool {
    bytes.count == other.bytes.count
      && other.bytes.withUnsafeBufferPointer { StringScan.has($0, at: 0, in: bytes.span) }
  }
}

/// One operand of a semantic comparison: a JSON text with an index of where each array and object ends.
///
/// Both operands are traversed together, each value is compared once, and the first difference ends the traversal.
/// Members can be in any order, so the members of two objects are first paired by name, which requires skipping over
/// their values. The index makes skipping an array or object take constant time. Without it, a nested value would be
/// scanned once for each enclosing object.
private struct ComparedText {
  /// A position in the text. `offset` is in bytes. `containerCount` counts the arrays and objects that start before
  /// `offset`, including those already closed. If an array or object starts at `offset`, `containerCount` is thus its
  /// index in `ends`.
  struct Cursor {
    var offset: Int
    var containerCount: Int

    static let start = Cursor(offset: 0, containerCount: 0)
  }

  private let bytes: ArraySlice<UInt8>
  /// The position after each array and object, in the order of their opening brackets.
  private let ends: [Cursor]

  init(_ bytes: ArraySlice<UInt8>) {
    self.bytes = bytes
    ends = Self.ends(bytes.span)
  }

  private static func ends(_ span: Span<UInt8>) -> [Cursor] {
    var ends: [Cursor] = []
    var open: [Int] = []
    var offset = 0
    while offset < span.count {
      switch span[offset] {
      case ASCII.quote:
        offset = Skip.string(span, from: offset)
        continue
      case ASCII.openBrace, ASCII.openBracket:
        open.append(ends.count)
        ends.append(.start)
      case ASCII.closeBrace, ASCII.closeBracket:
        if let opening = open.popLast() { ends[opening] = Cursor(offset: offset + 1, containerCount: ends.count) }
      default: break
      }
      offset += 1
    }
    return ends
  }

  /// Compares the value at `start` with the value at `otherStart` in `other`.
  ///
  /// - Returns: nil if the values differ. If they are equal, the positions just after them: `here` in this text and
  ///   `there` in `other`.
  func compare(
    at start: Cursor, to other: ComparedText, at otherStart: Cursor
  ) -> (here: Cursor, there: Cursor)? {
    let span = bytes.span
    let otherSpan = other.bytes.span
    switch (span[start.offset], otherSpan[otherStart.offset]) {
    case (ASCII.openBracket, ASCII.openBracket): return elements(at: start, equal: other, at: otherStart)
    case (ASCII.openBrace, ASCII.openBrace): return members(at: start, equal: other, at: otherStart)
    case (ASCII.openBracket, _), (_, ASCII.openBracket), (ASCII.openBrace, _), (_, ASCII.openBrace): return nil
    default:
      let end = skipValue(start)
      let otherEnd = other.skipValue(otherStart)
      let left = start.offset..<end.offset
      let right = otherStart.offset..<otherEnd.offset
      return Self.scalarsEqual(span.extracting(left), otherSpan.extracting(right)) ? (end, otherEnd) : nil
    }
  }

  private func skipValue(_ cursor: Cursor) -> Cursor {
    switch bytes.span[cursor.offset] {
    case ASCII.openBrace, ASCII.openBracket: ends[cursor.containerCount]
    default: Cursor(offset: Skip.value(bytes.span, from: cursor.offset), containerCount: cursor.containerCount)
    }
  }

  /// Skips whitespace and a comma from `cursor`, which is just after a value. Returns the position of the next element
  /// or member, or of the closing bracket or brace if there is none.
  private func next(after cursor: Cursor) -> Cursor {
    let span = bytes.span
    let offset = Grammar.skipWhitespace(span, from: cursor.offset)
    return Cursor(
      offset: span[offset] == ASCII.comma ? Grammar.skipWhitespace(span, from: offset + 1) : offset,
      containerCount: cursor.containerCount)
  }

  /// Returns the position of the first token inside the array or object at `cursor`.
  private func inside(_ cursor: Cursor) -> Cursor {
    Cursor(
      offset: Grammar.skipWhitespace(bytes.span, from: cursor.offset + 1), containerCount: cursor.containerCount + 1)
  }

  private func isEnd(_ cursor: Cursor) -> Bool {
    bytes.span[cursor.offset] == ASCII.closeBracket || bytes.span[cursor.offset] == ASCII.closeBrace
  }

  private func elements(
    at start: Cursor, equal other: ComparedText, at otherStart: Cursor
  ) -> (here: Cursor, there: Cursor)? {
    var left = inside(start)
    var right = other.inside(otherStart)
    while !isEnd(left), !other.isEnd(right) {
      guard let after = compare(at: left, to: other, at: right) else { return nil }
      left = next(after: after.here)
      right = other.next(after: after.there)
    }
    return isEnd(left) && other.isEnd(right) ? (ends[start.containerCount], other.ends[otherStart.containerCount]) : nil
  }

  private func members(
    at start: Cursor, equal other: ComparedText, at otherStart: Cursor
  ) -> (here: Cursor, there: Cursor)? {
    // Pair this object's members with those of `other` by name. On both sides, the last duplicate wins.
    var indexByName: [MemberName: Int] = [:]
    var values: [Cursor] = []
    forEachMember(at: start) { name, value in
      if let existingIndex = indexByName[name] { return values[existingIndex] = value }
      indexByName[name] = values.count
      values.append(value)
    }
    var matches = [Cursor?](repeating: nil, count: values.count)
    var hasExtraMember = false
    other.forEachMember(at: otherStart) { name, value in
      if let index = indexByName[name] { matches[index] = value } else { hasExtraMember = true }
    }
    if hasExtraMember { return nil }
    for (value, match) in zip(values, matches) {
      guard let match, compare(at: value, to: other, at: match) != nil else { return nil }
    }
    return (ends[start.containerCount], other.ends[otherStart.containerCount])
  }

  private func forEachMember(at start: Cursor, _ body: (MemberName, Cursor) -> Void) {
    let span = bytes.span
    var cursor = inside(start)
    while !isEnd(cursor) {
      let nameEnd = Skip.string(span, from: cursor.offset)
      let name = MemberName(bytes[bytes.startIndex + cursor.offset + 1..<bytes.startIndex + nameEnd - 1])
      let colon = Grammar.skipWhitespace(span, from: nameEnd)
      cursor.offset = Grammar.skipWhitespace(span, from: colon + 1)
      body(name, cursor)
      cursor = next(after: skipValue(cursor))
    }
  }

  private static func bytesEqual(_ left: Span<UInt8>, _ right: Span<UInt8>) -> Bool {
    guard left.count == right.count else { return false }
    for offset in left.indices where left[offset] != right[offset] { return false }
    return true
  }

  private static func scalarsEqual(_ left: Span<UInt8>, _ right: Span<UInt8>) -> Bool {
    if bytesEqual(left, right) { return true }
    switch (left[0], right[0]) {
    case (ASCII.quote, ASCII.quote):
      let left = left.extracting(1..<left.count - 1)
      let right = right.extracting(1..<right.count - 1)
      guard left.contains(ASCII.backslash) || right.contains(ASCII.backslash) else { return false }
      return JSONKey.unescaped(left) == JSONKey.unescaped(right)
    case (ASCII.minus, _), (ASCII.zero...ASCII.nine, _):
      guard right[0] == ASCII.minus || ASCII.isDigit(right[0]) else { return false }
      return Decimal(left) == Decimal(right)
    default: return false
    }
  }
}

/// An unescaped member name that is compared byte by byte. `String` is unsuitable because it compares by Unicode
/// canonical equivalence, whereas in JSON a precomposed and a decomposed `é` are different names.
private struct MemberName: Hashable {
  private let bytes: ArraySlice<UInt8>

  init(_ raw: ArraySlice<UInt8>) {
    bytes = raw.span.contains(ASCII.backslash) ? JSONKey.unescaped(raw.span)[...] : raw
  }

  static func == (left: MemberName, right: MemberName) -> Bool { left.bytes.elementsEqual(right.bytes) }

  func hash(into hasher: inout Hasher) {
    hasher.combine(bytes.count)
    bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
  }
}
