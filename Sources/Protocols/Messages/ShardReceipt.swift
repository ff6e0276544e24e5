package import Clockwork
package import HTTP

/// The query of `PATCH /shards`, with which a coordinator acknowledges the result lines that it has stored durably. The
/// node can then discard those lines. One receipt covers one or more shards (groups of tasks sent to the node).
package struct ShardReceipt: Sendable, Equatable {
  /// The minimum size of a task's result value that counts toward `intervalBytes`. Smaller values do not trigger a
  /// receipt, because they can wait until the coordinator acknowledges their whole shard.
  package static let largeValueBytes = 4 << 10
  /// The coordinator sends a node a receipt each time this many bytes of large values have accumulated.
  package static let intervalBytes = 2 << 20

  /// The coordinator process that sends the receipt.
  package let sender: ShardSender
  /// The number of durable result lines, by shard ID.
  package let lines: [UUIDv7: Int]
  /// The durable length of each batch's results log in the coordinator's journal (its stored tasks and results), by
  /// batch ID. The node records these lengths, so that a coordinator that restarts from a stale copy of the journal can
  /// be detected.
  package let durableBytes: [UUIDv7: Int]

  package init(sender: ShardSender, lines: [UUIDv7: Int], durableBytes: [UUIDv7: Int] = [:]) {
    self.sender = sender
    self.lines = lines
    self.durableBytes = durableBytes
  }

  package init(_ query: Query) throws(QueryParameterError) {
    sender = try ShardSender(query)
    lines = try Self.counts("durable", in: query, expected: "a shard's id, a dot and a number of lines")
    durableBytes = try Self.counts("durable_bytes", in: query, expected: "a batch's id, a dot and a number of bytes")
  }

  package var queryItems: [Query.Item] {
    sender.queryItems + Self.queryItems("durable", lines) + Self.queryItems("durable_bytes", durableBytes)
  }

  /// Parses each value of the query parameter `name` as `ID.COUNT`.
  private static func counts(_ name: String, in query: Query, expected: String) throws(QueryParameterError) -> [UUIDv7:
    Int]
  {
    var counts: [UUIDv7: Int] = [:]
    for text in query.values(name) {
      let parts = text.split(separator: ".", omittingEmptySubsequences: false)
      guard parts.count == 2, let id = UUIDv7(String(parts[0])), let count = Int(parts[1]), count >= 0 else {
        throw QueryParameterError(name: name, text: text, expected: expected)
      }
      counts[id] = count
    }
    return counts
  }

  private static func queryItems(_ name: String, _ counts: [UUIDv7: Int]) -> [Query.Item] {
    counts.sorted { $0.key < $1.key }.map { Query.Item(name: name, value: "\($0.key.text).\($0.value)") }
  }
}

extension AttemptResult {
  /// The combined size of the result's value and of the tasks that the result adds to the batch. It is 0 if the outcome
  /// is not `ok`, or if the size is below `ShardReceipt.largeValueBytes`.
  package var largeValueBytes: Int {
    guard case .ok(let value) = outcome else { return 0 }
    let bytes = value.count + (additions?.byteCount ?? 0)
    return bytes >= ShardReceipt.largeValueBytes ? bytes : 0
  }
}
