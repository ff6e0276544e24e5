package import Clockwork
package import HTTP

/// How many result lines of some shards are durable on their coordinator: the query of `PATCH /shards`.
package struct ShardReceipt: Sendable, Equatable {
  /// Coordinators send receipts from this `MessageVersion` on.
  package static let version = 3
  /// Smaller values cause no receipt: they are acknowledged with their whole shard.
  package static let largeValueBytes = 4 << 10
  /// A node gets a receipt for every so many bytes of large values.
  package static let intervalBytes = 2 << 20

  package let sender: ShardSender
  package let lines: [UUIDv7: Int]
  /// By batch, as in `ShardHeading`.
  package let durableBytes: [UUIDv7: Int]

  package init(sender: ShardSender, lines: [UUIDv7: Int], durableBytes: [UUIDv7: Int] = [:]) {
    (self.sender, self.lines, self.durableBytes) = (sender, lines, durableBytes)
  }

  package init(_ query: Query) throws(QueryFault) {
    sender = try ShardSender(query)
    lines = try Self.counts("durable", in: query, wanted: "a shard's id, a dot and a number of lines")
    durableBytes = try Self.counts("durable_bytes", in: query, wanted: "a batch's id, a dot and a number of bytes")
  }

  package var items: [Query.Item] {
    sender.items + Self.items("durable", lines) + Self.items("durable_bytes", durableBytes)
  }

  private static func counts(_ name: String, in query: Query, wanted: String) throws(QueryFault) -> [UUIDv7: Int] {
    var counts: [UUIDv7: Int] = [:]
    for text in query.values(name) {
      let parts = text.split(separator: ".", omittingEmptySubsequences: false)
      guard parts.count == 2, let id = UUIDv7(String(parts[0])), let count = Int(parts[1]), count >= 0 else {
        throw QueryFault(name: name, text: text, wanted: wanted)
      }
      counts[id] = count
    }
    return counts
  }

  private static func items(_ name: String, _ counts: [UUIDv7: Int]) -> [Query.Item] {
    counts.sorted { $0.key < $1.key }.map { Query.Item(name: name, value: "\($0.key.text).\($0.value)") }
  }
}

extension AttemptEnd {
  /// The size of its value and additions if that counts toward a receipt, otherwise 0.
  package var largeValueBytes: Int {
    guard case .ok(let value) = outcome else { return 0 }
    let bytes = value.count + (additions?.byteCount ?? 0)
    return bytes >= ShardReceipt.largeValueBytes ? bytes : 0
  }
}
