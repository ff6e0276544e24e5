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

  package init(sender: ShardSender, lines: [UUIDv7: Int]) { (self.sender, self.lines) = (sender, lines) }

  package init(_ query: Query) throws(QueryFault) {
    sender = try ShardSender(query)
    var lines: [UUIDv7: Int] = [:]
    for text in query.values("durable") {
      let parts = text.split(separator: ".", omittingEmptySubsequences: false)
      guard parts.count == 2, let id = UUIDv7(String(parts[0])), let count = Int(parts[1]), count >= 0 else {
        throw QueryFault(name: "durable", text: text, wanted: "a shard's id, a dot and a number of lines")
      }
      lines[id] = count
    }
    self.lines = lines
  }

  package var items: [Query.Item] {
    sender.items
      + lines.sorted { $0.key < $1.key }.map { Query.Item(name: "durable", value: "\($0.key.text).\($0.value)") }
  }
}

extension AttemptEnd {
  /// The size of its value if that counts toward a receipt, otherwise 0.
  package var largeValueBytes: Int {
    guard case .ok(let value) = outcome, value.count >= ShardReceipt.largeValueBytes else { return 0 }
    return value.count
  }
}
