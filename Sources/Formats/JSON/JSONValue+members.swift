extension JSONValue {
  /// This object, followed by the members of another. It copies bytes, so it does not notice equal names.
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

  /// This object with the member replaced, or added at the end; nil removes it.
  package func setting(_ name: String, to value: JSONValue?) -> JSONValue {
    var unused = value
    return .object { object in
      forEachMember { object.member($0.string, ifPresent: $0 == name ? unused.take() : $1) }
      object.member(name, ifPresent: unused)
    }
  }

  private var hasMembers: Bool { kind == .object && bytes.dropFirst().first { $0 > 0x20 } != UInt8(ascii: "}") }
}
