extension JSONValue: Equatable {
  /// Compares two values semantically, in time linear in the length of their texts. If an object has duplicate member
  /// names, the last one wins.
  @usableFromInline package static func == (left: JSONValue, right: JSONValue) -> Bool {
    if left.isIdentical(to: right) { return true }
    let left = ComparedText(left.bytes)
    let right = ComparedText(right.bytes)
    return left.isEqual(at: .start, to: right, at: .start) != nil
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
/// Members can be in any order, so an object's members are matched by name before they are compared. The index lets
/// that step skip an array or object in constant time; without it, a value would be scanned once for each enclosing
/// object.
private struct ComparedText {
  /// The byte offset of a value, and the number of arrays and objects that were opened before it.
  struct Cursor {
    var place: Int
    var opened: Int

    static let start = Cursor(place: 0, opened: 0)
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
    var place = 0
    while place < span.count {
      switch span[place] {
      case ASCII.quote:
        place = Skip.string(span, from: place)
        continue
      case ASCII.openBrace, ASCII.openBracket:
        open.append(ends.count)
        ends.append(.start)
      case ASCII.closeBrace, ASCII.closeBracket:
        if let opening = open.popLast() { ends[opening] = Cursor(place: place + 1, opened: ends.count) }
      default: break
      }
      place += 1
    }
    return ends
  }

  /// Compares the value at `place` with the value at `there` in `other`. Returns the positions after both if they are
  /// equal, or nil if they are not.
  func isEqual(
    at place: Cursor, to other: ComparedText, at there: Cursor
  ) -> (here: Cursor, there: Cursor)? {
    let (span, otherSpan) = (bytes.span, other.bytes.span)
    switch (span[place.place], otherSpan[there.place]) {
    case (ASCII.openBracket, ASCII.openBracket): return elements(at: place, equal: other, at: there)
    case (ASCII.openBrace, ASCII.openBrace): return members(at: place, equal: other, at: there)
    case (ASCII.openBracket, _), (_, ASCII.openBracket), (ASCII.openBrace, _), (_, ASCII.openBrace): return nil
    default:
      let (end, otherEnd) = (behind(place), other.behind(there))
      let (left, right) = (place.place..<end.place, there.place..<otherEnd.place)
      return Self.scalarsEqual(span.extracting(left), otherSpan.extracting(right)) ? (end, otherEnd) : nil
    }
  }

  private func behind(_ cursor: Cursor) -> Cursor {
    switch bytes.span[cursor.place] {
    case ASCII.openBrace, ASCII.openBracket: ends[cursor.opened]
    default: Cursor(place: Skip.value(bytes.span, from: cursor.place), opened: cursor.opened)
    }
  }

  /// Returns the position of the next element or member, or of the closing bracket or brace if there is none.
  private func next(after cursor: Cursor) -> Cursor {
    let span = bytes.span
    let place = Grammar.space(span, from: cursor.place)
    return Cursor(
      place: span[place] == ASCII.comma ? Grammar.space(span, from: place + 1) : place, opened: cursor.opened)
  }

  private func inside(_ cursor: Cursor) -> Cursor {
    Cursor(place: Grammar.space(bytes.span, from: cursor.place + 1), opened: cursor.opened + 1)
  }

  private func isEnd(_ cursor: Cursor) -> Bool {
    bytes.span[cursor.place] == ASCII.closeBracket || bytes.span[cursor.place] == ASCII.closeBrace
  }

  private func elements(
    at place: Cursor, equal other: ComparedText, at there: Cursor
  ) -> (here: Cursor, there: Cursor)? {
    var (left, right) = (inside(place), other.inside(there))
    while !isEnd(left), !other.isEnd(right) {
      guard let behind = isEqual(at: left, to: other, at: right) else { return nil }
      (left, right) = (next(after: behind.here), other.next(after: behind.there))
    }
    return isEnd(left) && other.isEnd(right) ? (ends[place.opened], other.ends[there.opened]) : nil
  }

  private func members(
    at place: Cursor, equal other: ComparedText, at there: Cursor
  ) -> (here: Cursor, there: Cursor)? {
    // Pair this object's members with those of `other` by name. On both sides, the last duplicate wins.
    var numbers: [MemberName: Int] = [:]
    var values: [Cursor] = []
    forEachMember(at: place) { name, value in
      if let known = numbers[name] { return values[known] = value }
      numbers[name] = values.count
      values.append(value)
    }
    var matches = [Cursor?](repeating: nil, count: values.count)
    var isStranger = false
    other.forEachMember(at: there) { name, value in
      if let number = numbers[name] { matches[number] = value } else { isStranger = true }
    }
    if isStranger { return nil }
    for (value, match) in zip(values, matches) {
      guard let match, isEqual(at: value, to: other, at: match) != nil else { return nil }
    }
    return (ends[place.opened], other.ends[there.opened])
  }

  private func forEachMember(at place: Cursor, _ body: (MemberName, Cursor) -> Void) {
    let span = bytes.span
    var cursor = inside(place)
    while !isEnd(cursor) {
      let nameEnd = Skip.string(span, from: cursor.place)
      let name = MemberName(bytes[bytes.startIndex + cursor.place + 1..<bytes.startIndex + nameEnd - 1])
      let colon = Grammar.space(span, from: nameEnd)
      cursor.place = Grammar.space(span, from: colon + 1)
      body(name, cursor)
      cursor = next(after: behind(cursor))
    }
  }

  private static func same(_ left: Span<UInt8>, _ right: Span<UInt8>) -> Bool {
    guard left.count == right.count else { return false }
    for place in left.indices where left[place] != right[place] { return false }
    return true
  }

  private static func scalarsEqual(_ left: Span<UInt8>, _ right: Span<UInt8>) -> Bool {
    if same(left, right) { return true }
    switch (left[0], right[0]) {
    case (ASCII.quote, ASCII.quote):
      let (left, right) = (left.extracting(1..<left.count - 1), right.extracting(1..<right.count - 1))
      guard left.contains(ASCII.backslash) || right.contains(ASCII.backslash) else { return false }
      return JSONKey.unescaped(left) == JSONKey.unescaped(right)
    case (ASCII.minus, _), (ASCII.zero...ASCII.nine, _):
      guard right[0] == ASCII.minus || ASCII.isDigit(right[0]) else { return false }
      return Decimal(left) == Decimal(right)
    default: return false
    }
  }
}

/// An unescaped member name that is compared byte by byte. `String` would compare by Unicode canonical equivalence,
/// which does not apply to JSON.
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
