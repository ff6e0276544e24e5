import HTTP

/// Identifies one process of a cluster member as gossip knows it. A coordinator sends its own with each request for a
/// shard's results, so that the node can find out whether that process is gone.
package struct MemberProcessID: Sendable, Hashable {
  /// The member's name, which unlike `ShardSender.name` can change at a restart.
  package let name: String
  /// When the process started, as in its gossiped metadata.
  package let started: Int64
  /// The boot ID of the process's machine, by which a node knows that they are suspended together. Nil if a standby on
  /// another machine could take over meanwhile.
  package let boot: String?

  package init(name: String, started: Int64, boot: String? = nil) {
    self.boot = boot
    self.name = name
    self.started = started
  }

  /// Nil for a coordinator that does not gossip.
  init?(_ query: Query) throws(QueryParameterError) {
    guard let name = query["member"] else { return nil }
    self.init(name: name, started: Int64(try query.number("started")), boot: query["boot"])
  }

  var queryItems: [Query.Item] {
    [Query.Item(name: "member", value: name), Query.Item(name: "started", value: String(started))]
      + (boot.map { [Query.Item(name: "boot", value: $0)] } ?? [])
  }
}
