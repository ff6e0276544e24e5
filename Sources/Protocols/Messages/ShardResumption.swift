package import HTTP

/// The query of `GET /shards/{id}`, with which a coordinator resumes reading the results of a shard (a group of tasks
/// sent to one node). The stream continues after the last result that the coordinator received.
package struct ShardResumption: Sendable, Equatable {
  /// The coordinator process that sends the request.
  package let sender: ShardSender
  /// The number of results that the coordinator has already received.
  package let after: Int
  /// The coordinator's `MessageVersion`, which determines what the response may contain.
  package let version: Int

  package init(after: Int, sender: ShardSender, version: Int = MessageVersion.current) {
    self.after = after
    self.sender = sender
    self.version = version
  }

  package init(_ query: Query) throws(QueryParameterError) {
    sender = try ShardSender(query)
    after = try query.number("after")
    version = max(1, try query.number(MessageVersion.name))
  }

  package var queryItems: [Query.Item] {
    var queryItems = [Query.Item(name: "after", value: String(after))] + sender.queryItems
    if version > 1 { queryItems.append(Query.Item(name: MessageVersion.name, value: String(version))) }
    return queryItems
  }
}
