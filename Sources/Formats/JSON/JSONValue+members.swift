extension JSONValue {
  /// Returns this object with the members of `other` appended. It only concatenates bytes, so duplicate names are not
  /// detected.
  package func appending(membersOf other: JSONValue) -> JSONValue {
    guard other.hasMembers else { return self }
    guard hasMembers else { return other }
    var joined: [UInt8] = []
    joined.reserveCapacity(bytes.count + other.bytes.count)
    joined += bytes[..<(bytes.endIndex - 1)]
    joined.append(UInt8(ascii: ","))
    joined += other.bytes[(other.bytes.startIndex + 1)...]
    return JSONValue(trusted: joined[...])
  }

  /// Returns this object with the member `name` set to `value`. A new member is added at the end, and nil removes the
  /// member.
  package func setting(_ name: String, to value: JSONValue?) -> JSONValue {
    var pendingValue = value
    return .object { object in
      forEachMember { object.member($0.string, ifPresent: $0 == name ? pendingValue.take() : $1) }
      object.member(name, ifPresent: pendingValue)
    }
  }

  /// Whether this is a non-empty object. Between tokens, only whitespace bytes are 0x20 or lower.
  private var hasMembers: Bool { kind == .object && bytes.dropFirst().first { $0 > 0x20 } != UInt8(ascii: "}") }
}
