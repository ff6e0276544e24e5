extension JSONValue {
  /// Returns this object with the members of the object `other` appended. The texts are only concatenated, so a name
  /// that is in both objects occurs twice in the result.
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

  /// Returns this object with the member `name` set to `value`, or removed if `value` is nil. An existing member keeps
  /// its position, and a new member is added at the end.
  package func setting(_ name: String, to value: JSONValue?) -> JSONValue {
    var pendingValue = value
    return .object { object in
      forEachMember { object.member($0.string, ifPresent: $0 == name ? pendingValue.take() : $1) }
      object.member(name, ifPresent: pendingValue)
    }
  }

  /// Whether this is a non-empty object, that is, whether the first byte after `{` and any whitespace is not `}`.
  /// Outside strings, every byte up to 0x20 in valid JSON is whitespace.
  private var hasMembers: Bool { kind == .object && bytes.dropFirst().first { $0 > 0x20 } != UInt8(ascii: "}") }
}
