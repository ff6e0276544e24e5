package import HTTP

/// Asks a node to obey this process from now on: the query of `POST /claims`.
package struct ClaimRequest: Sendable, Equatable {
  /// How long a node waits for the holder to respond to a probe.
  package static let probeTimeout = Duration.seconds(2)

  package let sender: ShardSender
  /// Of the `ClaimRecord` that the sender has checked.
  package let revision: Int

  package init(sender: ShardSender, revision: Int) { (self.sender, self.revision) = (sender, revision) }

  package init(_ query: Query) throws(QueryFault) {
    sender = try ShardSender(query)
    revision = try query.number("revision")
  }

  package var items: [Query.Item] { sender.items + [Query.Item(name: "revision", value: String(revision))] }
}
