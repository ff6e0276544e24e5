package import HTTP

/// A coordinator process's request to claim a node: the query of `POST /claims`. If it succeeds, the node accepts
/// requests from this process and rejects (fences) earlier processes with the same coordinator identity.
package struct ClaimRequest: Sendable, Equatable {
  /// How long a node waits for a response when it probes whether the process that currently holds the claim is alive.
  package static let probeTimeout = Duration.seconds(2)

  package let sender: ShardSender
  /// The revision of the node's `ClaimRecord` when the sender read it. The claim fails if the record has changed since.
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
