package import HTTP

/// The query of `GET /shards/{id}`, with which a coordinator resumes reading the results of a shard (a group of tasks
/// sent to one node). The stream continues after the last result that the coordinator received.
package struct ShardResumption: Sendable, Equatable {
  /// The coordinator process that sends the request.
  package let sender: ShardSender
  package let process: MemberProcessID?
  /// The number of results that the coordinator has already received.
  package let after: Int

  package init(after: Int, sender: ShardSender, process: MemberProcessID? = nil) {
    self.after = after
    self.sender = sender
    self.process = process
  }

  package init(_ query: Query) throws(QueryParameterError) {
    sender = try ShardSender(query)
    process = try MemberProcessID(query)
    after = try query.number("after")
  }

  package var queryItems: [Query.Item] {
    [Query.Item(name: "after", value: String(after))] + sender.queryItems + (process?.queryItems ?? [])
  }
}
