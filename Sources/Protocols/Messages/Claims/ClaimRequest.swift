package import HTTP

/// A coordinator process's request to claim a node: the query of `POST /claims`. Several processes can share one
/// coordinator identity, as after a restart or failover. If the claim succeeds, the node accepts requests from this
/// process and rejects (fences) earlier processes with that identity.
package struct ClaimRequest: Sendable, Equatable {
  /// How long a node waits for a response when it probes whether the process that currently holds the claim is alive.
  package static let probeTimeout = Duration.seconds(2)

  /// The identity and epoch (generation number) of the process that makes the claim.
  package let sender: ShardSender
  /// The revision of the node's `ClaimRecord` (its record of which process holds the claim) when the sender read it.
  /// The claim fails if the record has changed since.
  package let revision: Int

  package init(sender: ShardSender, revision: Int) {
    self.sender = sender
    self.revision = revision
  }

  package init(_ query: Query) throws(QueryParameterError) {
    sender = try ShardSender(query)
    revision = try query.number("revision")
  }

  package var queryItems: [Query.Item] { sender.queryItems + [Query.Item(name: "revision", value: String(revision))] }
}
