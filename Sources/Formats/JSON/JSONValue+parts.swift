extension JSONValue {
  /// Calls `body` for each member in the order they were written, doubles included; does nothing unless this is an
  /// object.
  package func forEachMember<Failure: Error>(
    _ body: (JSONKey, JSONValue) throws(Failure) -> Void
  ) throws(Failure) {
    guard kind == .object else { return }
    let span = bytes.span
    var place = Grammar.space(span, from: 1)
    while span[place] != ASCII.closeBrace {
      let member = Self.member(span, from: place)
      let key = JSONKey(raw: bytes[offsets: member.key], hasEscape: member.hasEscape)
      try body(key, JSONValue(trusted: bytes[offsets: member.value]))
      place = member.next
    }
  }

  /// Calls `body` for each element; does nothing unless this is an array.
  package func forEachElement<Failure: Error>(_ body: (JSONValue) throws(Failure) -> Void) throws(Failure) {
    guard kind == .array else { return }
    var place = Grammar.space(bytes.span, from: 1)
    while bytes.span[place] != ASCII.closeBracket {
      let end = Skip.value(bytes.span, from: place)
      try body(JSONValue(trusted: bytes[offsets: place..<end]))
      place = Self.afterComma(bytes.span, from: end)
    }
  }

  /// The members to look many up: each lookup in the value itself steps over all of it, however long.
  package var fields: [String: JSONValue] {
    var fields: [String: JSONValue] = [:]
    forEachMember { fields[$0.string] = $1 }
    return fields
  }

  /// The members in the order they were written; nil unless this is an object.
  package var members: [(key: JSONKey, value: JSONValue)]? {
    guard kind == .object else { return nil }
    var members: [(key: JSONKey, value: JSONValue)] = []
    forEachMember { members.append(($0, $1)) }
    return members
  }

  /// Nil unless this is an array.
  package var elements: [JSONValue]? {
    guard kind == .array else { return nil }
    var elements: [JSONValue] = []
    forEachElement { elements.append($0) }
    return elements
  }

  /// The last member of that name; nil when there is none or this is no object. Each lookup walks the object: to read
  /// many members, walk once with `forEachMember` or `fields`.
  package subscript(key: String) -> JSONValue? {
    guard kind == .object else { return nil }
    var key = key
    return key.withUTF8 { find($0) }
  }

  private func find(_ key: UnsafeBufferPointer<UInt8>) -> JSONValue? {
    let span = bytes.span
    var found: Range<Int>?
    var place = Grammar.space(span, from: 1)
    while span[place] != ASCII.closeBrace {
      let member = Self.member(span, from: place)
      if JSONKey.names(span.extracting(member.key), hasEscape: member.hasEscape, key) { found = member.value }
      place = member.next
    }
    return found.map { JSONValue(trusted: bytes[offsets: $0]) }
  }

  /// The member whose name begins at `place`: its name between the quotes, its value, and where the next one begins.
  @inline(__always)
  private static func member(
    _ span: Span<UInt8>, from place: Int
  ) -> (key: Range<Int>, hasEscape: Bool, value: Range<Int>, next: Int) {
    let stop = StringScan.plainRun(span, from: place &+ 1, isUTF8: true)
    let keyEnd = Skip.restOfString(span, from: stop)
    let colon = Grammar.space(span, from: keyEnd)
    let start = Grammar.space(span, from: colon &+ 1)
    let end = Skip.value(span, from: start)
    return (place &+ 1..<keyEnd &- 1, stop != keyEnd &- 1, start..<end, afterComma(span, from: end))
  }

  @inline(__always)
  private static func afterComma(_ span: Span<UInt8>, from end: Int) -> Int {
    let place = Grammar.space(span, from: end)
    return span[place] == ASCII.comma ? Grammar.space(span, from: place + 1) : place
  }
}
