package import JSON

/// The `index` and `attempt` members that a coordinator prepends to the submitter's task object in each line of a shard
/// (a group of tasks sent to one node as NDJSON).
package struct ShardTask: Sendable {
  /// The task's index in its batch; nil if the member is missing, and -1 if it is invalid.
  package private(set) var index: Int?
  /// The attempt number, starting at 1.
  package private(set) var attempt = 1
  private var hasAttempt = false

  package init() {}

  /// Consumes the first `index` member or the first `attempt` member, and returns true. Returns false for any other
  /// member, which belongs to the submitter's object. A second `index` or `attempt` also belongs to that object.
  package mutating func consume(_ key: JSONKey, _ value: JSONValue) -> Bool {
    switch key {
    case "index" where index == nil: index = value.int.map { $0 >= 0 ? $0 : -1 } ?? -1
    case "attempt" where !hasAttempt:
      attempt = max(1, value.int ?? 1)
      hasAttempt = true
    default: return false
    }
    return true
  }

  /// Appends one task line to the body of a shard.
  ///
  /// - Parameter task: The submitter's JSON object, which must have at least one member.
  package static func write(
    index: UInt32, attempt: UInt16, task: ArraySlice<UInt8>, into bytes: inout [UInt8]
  ) {
    var writer = JSONWriter(appendingTo: exchange(&bytes, with: []))
    writer.object {
      $0.member("index", Int(index))
      $0.member("attempt", Int(attempt))
    }
    // Replace the closing brace with a comma and continue with the submitter's members.
    writer.bytes[writer.bytes.count - 1] = UInt8(ascii: ",")
    writer.bytes += task.dropFirst()
    writer.endLine()
    // Assign `bytes` last. If `bytes` and `writer` shared the array, the next mutation would copy all earlier lines
    // (copy-on-write).
    bytes = writer.bytes
  }
}
