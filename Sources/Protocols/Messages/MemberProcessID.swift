import HTTP

/// Identifies one process of a cluster member as gossip knows it. A coordinator sends its own with each request for a
/// shard's results, so that the node can find out whether that process is gone.
package struct MemberProcessID: Sendable, Hashable {
  /// The member's name, which unlike `ShardSender.name` can change at a restart.
  package let name: String
  /// When the process started, as in its gossiped metadata.
  package let started: Int64

  package init(name: String, started: Int64) {
    self.name = name
    self.started = started
  }

  /// Nil for a coordinator that does not gossip.
  init?(_ query: Query) throws(QueryParameterError) {
    guard let name = query["member"] else { return nil }
    self.init(name: name, started: Int64(try query.number("started")))
  }

  var queryItems: [Query.Item] {
    [Query.Item(name: "member", value: name), Query.Item(name: "started", value: String(started))]
  }
}
