extension JSONValue {
  /// Calls `body` for each member in document order, including members with duplicate names. Does nothing if the value
  /// is not an object.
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

  /// Calls `body` for each element in order. Does nothing if the value is not an array.
  package func forEachElement<Failure: Error>(_ body: (JSONValue) throws(Failure) -> Void) throws(Failure) {
    guard kind == .array else { return }
    var offset = Grammar.skipWhitespace(bytes.span, from: 1)
    while bytes.span[offset] != ASCII.closeBracket {
      let end = Skip.value(bytes.span, from: offset)
      try body(JSONValue(trusted: bytes[offsets: offset..<end]))
      offset = Skip.comma(bytes.span, from: end)
    }
  }

  /// The members as a dictionary, which is empty if the value is not an object. Each access builds it anew. For
  /// repeated lookups, keep the dictionary, because each `value[key]` scans the whole object.
  package var fields: [String: JSONValue] {
    var fields: [String: JSONValue] = [:]
    forEachMember { fields[$0.string] = $1 }
    return fields
  }

  /// The members in document order, or nil if the value is not an object.
  package var members: [(key: JSONKey, value: JSONValue)]? {
    guard kind == .object else { return nil }
    var members: [(key: JSONKey, value: JSONValue)] = []
    forEachMember { members.append(($0, $1)) }
    return members
  }

  /// The elements, or nil if the value is not an array.
  package var elements: [JSONValue]? {
    guard kind == .array else { return nil }
    var elements: [JSONValue] = []
    forEachElement { elements.append($0) }
    return elements
  }

  /// Returns the value of the last member named `key`, or nil if there is none or the value is not an object.
  ///
  /// Each lookup scans the whole object. To read many members, make a single pass with `forEachMember` or `fields`.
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

  /// Returns the nested value at `range`, given as offsets from this value's first byte. The range must cover exactly
  /// one JSON value, as `MemberCursor.Member.value` does.
  package subscript(offsets range: Range<Int>) -> JSONValue { JSONValue(trusted: bytes[offsets: range]) }
}
