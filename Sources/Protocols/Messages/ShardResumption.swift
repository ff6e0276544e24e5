package import HTTP

/// Asks for a shard's results behind the last one that was heard: the query of `GET /shards/{id}`.
package struct ShardResumption: Sendable, Equatable {
  package let sender: ShardSender
  package let after: Int
  /// Which answers the coordinator understands.
  package let version: Int

  package init(after: Int, sender: ShardSender, version: Int = MessageVersion.current) {
    (self.after, self.sender, self.version) = (after, sender, version)
  }

  package init(_ query: Query) throws(QueryFault) {
    sender = try ShardSender(query)
    after = try query.number("after")
    version = max(1, try query.number(MessageVersion.name))
  }

  package var items: [Query.Item] {
    var items = [Query.Item(name: "after", value: String(after))] + sender.items
    if version > 1 { items.append(Query.Item(name: MessageVersion.name, value: String(version))) }
    return items
  }
}
