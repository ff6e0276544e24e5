extension JSONValue {
  /// Calls `body` for each member in the order they were written, doubles included; does nothing unless this is an
  /// object.
  package func forEachMember<Failure: Error>(
    _ body: (JSONKey, JSONValue) throws(Failure) -> Void
  ) throws(Failure) {
    guard kind == .object else { return }
    let span = bytes.span
    var cursor = MemberCursor(at: 0, in: span)
    while let member = cursor.next(in: span) {
      let key = JSONKey(raw: bytes[offsets: member.name], hasEscape: member.hasEscape)
      try body(key, JSONValue(trusted: bytes[offsets: member.value]))
    }
  }

  /// Calls `body` for each element; does nothing unless this is an array.
  package func forEachElement<Failure: Error>(_ body: (JSONValue) throws(Failure) -> Void) throws(Failure) {
    guard kind == .array else { return }
    var place = Grammar.space(bytes.span, from: 1)
    while bytes.span[place] != ASCII.closeBracket {
      let end = Skip.value(bytes.span, from: place)
      try body(JSONValue(trusted: bytes[offsets: place..<end]))
      place = Skip.comma(bytes.span, from: end)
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
    var cursor = MemberCursor(at: 0, in: span)
    while let member = cursor.next(in: span) {
      if member.isNamed(key, in: span) { found = member.value }
    }
    return found.map { self[offsets: $0] }
  }

  /// The value at these offsets from its first byte, as a `MemberCursor` gives them.
  package subscript(offsets range: Range<Int>) -> JSONValue { JSONValue(trusted: bytes[offsets: range]) }
}
