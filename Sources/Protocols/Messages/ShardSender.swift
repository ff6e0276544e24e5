package import HTTP

/// Identifies the coordinator process that sends a request to a node, such as a request to run a shard (a group of
/// tasks).
///
/// The epoch is a generation number that is used for fencing. A node remembers the highest epoch for each `name` and
/// rejects requests from other processes with a lower one; see `ClaimTable`.
package struct ShardSender: Sendable, Hashable {
  /// The coordinator's identity, which it keeps across restarts and failovers.
  package let name: String
  package let epoch: Int
  /// A per-process ID that distinguishes two processes with the same epoch, called `term` on the wire.
  package let token: UInt64

  /// The defaults stand for no coordinator, as in an operator's request.
  package init(name: String = "", epoch: Int = 0, token: UInt64 = 0) {
    self.name = name
    self.epoch = epoch
    self.token = token
  }

  package init(_ query: Query) throws(QueryParameterError) {
    name = query["coordinator"] ?? ""
    epoch = try query.number("epoch")
    let term = query["term"] ?? "0"
    guard let token = UInt64(term, radix: 16) else {
      throw QueryParameterError(name: "term", text: term, expected: "up to 16 hexadecimal digits")
    }
    self.token = token
  }

  package var queryItems: [Query.Item] {
    [
      Query.Item(name: "coordinator", value: name), Query.Item(name: "epoch", value: String(epoch)),
      Query.Item(name: "term", value: String(token, radix: 16)),
    ]
  }
}
