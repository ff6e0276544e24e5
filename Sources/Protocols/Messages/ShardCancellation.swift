package import HTTP

/// A request to cancel all or part of a shard (a group of tasks sent to one node): the query of `DELETE /shards/{id}`.
package struct ShardCancellation: Sendable, Equatable {
  /// The tasks to cancel, by their index in the batch; nil for the whole shard.
  package let indexes: [Int]?
  /// Whether the node must keep the results if the shard has already finished.
  package let keepsResults: Bool
  /// Whether only tasks that have not started are canceled. The node hands each of them back to the coordinator, which
  /// can then send it to another node.
  package let returnsUnstarted: Bool

  package init(indexes: [Int]? = nil, keepsResults: Bool, returnsUnstarted: Bool = false) {
    self.indexes = indexes
    self.keepsResults = keepsResults
    self.returnsUnstarted = returnsUnstarted
  }

  package init(_ query: Query) throws(QueryParameterError) {
    var indexes: [Int]?
    for text in query.values("index") {
      guard let index = Int(text), index >= 0 else {
        throw QueryParameterError(name: "index", text: text, expected: "an integer from 0")
      }
      indexes = (indexes ?? []) + [index]
    }
    self.indexes = indexes
    keepsResults = try Self.flag("keep", query)
    returnsUnstarted = try Self.flag("unbegun", query)
  }

  private static func flag(_ name: String, _ query: Query) throws(QueryParameterError) -> Bool {
    let text = query[name] ?? "false"
    guard text == "true" || text == "false" else {
      throw QueryParameterError(name: name, text: text, expected: "true or false")
    }
    return text == "true"
  }

  package var queryItems: [Query.Item] {
    (keepsResults ? [Query.Item(name: "keep", value: "true")] : [])
      + (returnsUnstarted ? [Query.Item(name: "unbegun", value: "true")] : [])
      + (indexes ?? []).map { Query.Item(name: "index", value: String($0)) }
  }
}
