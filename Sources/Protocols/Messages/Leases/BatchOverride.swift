import JSON

/// The priority and rate limits that a user has set for a batch with `PATCH /batches/{id}`. They override the values in
/// the batch's tasks.
///
/// For tasks that a node already has, the coordinator sends the override in a `LeaseMessage`, the request with which it
/// polls the node about rate limits. It also sends it as the first line of every later shard (a group of tasks sent to
/// one node as NDJSON).
package struct BatchOverride: Equatable, Sendable {
  private static let linePrefix = Array(#"{"override":"#.utf8)

  /// The ID of the batch.
  package var batch: String
  /// The version of the override. Within one coordinator epoch (generation), the highest revision wins.
  package var revision: Int
  package var priority: Int8?
  /// The limits by rate limit key (a host or a custom string). An empty `TaskLimit` makes the key unlimited, even if
  /// its tasks specify a limit.
  package var limits: [String: TaskLimit]

  package init(batch: String, revision: Int, priority: Int8? = nil, limits: [String: TaskLimit] = [:]) {
    self.batch = batch
    self.revision = revision
    self.priority = priority
    self.limits = limits
  }

  /// Parses an `override` line of a shard; returns nil for any other line.
  package init?(line: ArraySlice<UInt8>) {
    guard line.starts(with: Self.linePrefix), let value = try? JSONValue.parse(line) else { return nil }
    self.init(value)
  }

  init?(_ value: JSONValue) {
    guard let batch = value["override"]?.string, let revision = value["revision"]?.int,
      let members = value["limits"]?.members
    else { return nil }
    self.init(batch: batch, revision: revision, priority: value["priority"]?.int.map { Int8(clamping: $0) })
    for member in members {
      guard let limit = member.value.isNull ? TaskLimit() : try? TaskLimit(json: member.value) else { return nil }
      limits[member.key.string] = limit
    }
  }

  /// The wildcard key in `limits`, which applies to every key that has no entry of its own.
  package static let wildcardKey = "@host"

  package var line: [UInt8] {
    var writer = JSONWriter()
    write(into: &writer)
    writer.endLine()
    return writer.bytes
  }

  func write(into writer: inout JSONWriter) {
    writer.object { object in
      object.member("override", batch)
      object.member("revision", revision)
      if let priority { object.member("priority", Int(priority)) }
      object.object("limits") { object in
        for (key, limit) in limits.sorted(by: { $0.key < $1.key }) {
          object.key(key)
          if limit == TaskLimit() { object.null() } else { object.object { limit.write(into: &$0) } }
        }
      }
    }
  }
}
