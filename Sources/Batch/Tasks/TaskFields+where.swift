import JSON

extension TaskFields {
  /// `{"zone":"eu"}`: tags that a node must have.
  static func tags(_ value: JSONValue) throws(TaskSpecError) -> [NodeTag] {
    let wanted = "an object of 1 to \(TaskLimits.tags) tags, such as {\"zone\":\"eu\"}"
    guard value.kind == .object else { throw wrong("where", wanted, value) }
    var tags: [NodeTag] = []
    try value.forEachMember { key, value throws(TaskSpecError) in
      let name = key.string
      guard let text = value.string, text.utf8.count <= TaskLimits.nameBytes, name.utf8.count <= TaskLimits.nameBytes
      else { throw wrong(name, "a string (the tag's value)", value).inside(JSONPointer(tokens: ["where"])) }
      tags.append(NodeTag(name: name, value: text))
    }
    guard (1...TaskLimits.tags).contains(tags.count) else { throw wrong("where", wanted, value) }
    return tags.sorted { $0.name < $1.name }
  }

  /// A number of seconds as milliseconds.
  static func milliseconds(
    _ value: JSONValue, at name: String, in range: ClosedRange<Double>
  ) throws(TaskSpecError) -> UInt32 {
    guard let seconds = value.double, range.contains(seconds) else {
      throw wrong(name, "a number of seconds from \(range.lowerBound) to 2592000 (30 days)", value)
    }
    return UInt32((seconds * 1_000).rounded())
  }
}
