package import JSON

/// Where a task of a shard stands in its batch, and which attempt it is: the members that its line has before the
/// submitter's own.
package struct ShardTask: Sendable {
  package private(set) var index: Int?
  /// From 1.
  package private(set) var attempt = 1
  private var hasAttempt = false

  package init() {}

  /// False for a member that is the submitter's. A second one of a name is his, too.
  package mutating func take(_ key: JSONKey, _ value: JSONValue) -> Bool {
    switch key {
    case "index" where index == nil: index = value.int.map { $0 >= 0 ? $0 : -1 } ?? -1
    case "attempt" where !hasAttempt: (attempt, hasAttempt) = (max(1, value.int ?? 1), true)
    default: return false
    }
    return true
  }

  /// Appends the line.
  ///
  /// - Parameter task: the submitter's object, with at least one member.
  package static func write(
    index: UInt32, attempt: UInt16, task: ArraySlice<UInt8>, into bytes: inout [UInt8]
  ) {
    var writer = JSONWriter(appendingTo: exchange(&bytes, with: []))
    writer.object {
      $0.member("index", Int(index))
      $0.member("attempt", Int(attempt))
    }
    // The submitter's members go on where ours end.
    writer.bytes[writer.bytes.count - 1] = UInt8(ascii: ",")
    writer.bytes += task.dropFirst()
    writer.endLine()
    // Last: a change of bytes that the writer holds, too, would copy all lines before this one.
    bytes = writer.bytes
  }
}
