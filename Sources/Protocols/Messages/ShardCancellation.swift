package import HTTP

/// A request to cancel all or part of a shard (a group of tasks sent to one node): the query of `DELETE /shards/{id}`.
package struct ShardCancellation: Sendable, Equatable {
  /// The batch indexes of the tasks to cancel; nil for the whole shard.
  package let indexes: [Int]?
  /// Whether the node must keep the results if the shard has already finished.
  package let keeps: Bool
  /// Whether only tasks that have not started are affected. The node reports each of them as returned, so that the
  /// coordinator can send it to another node.
  package let handsBack: Bool

  package init(indexes: [Int]? = nil, keeps: Bool, handsBack: Bool = false) {
    (self.indexes, self.keeps, self.handsBack) = (indexes, keeps, handsBack)
  }

  package init(_ query: Query) throws(QueryFault) {
    var indexes: [Int]?
    for text in query.values("index") {
      guard let index = Int(text), index >= 0 else {
        throw QueryFault(name: "index", text: text, wanted: "an integer from 0")
      }
      indexes = (indexes ?? []) + [index]
    }
    self.indexes = indexes
    keeps = try Self.flag("keep", query)
    handsBack = try Self.flag("unbegun", query)
  }

  private static func flag(_ name: String, _ query: Query) throws(QueryFault) -> Bool {
    let text = query[name] ?? "false"
    guard text == "true" || text == "false" else { throw QueryFault(name: name, text: text, wanted: "true or false") }
    return text == "true"
  }

  package var items: [Query.Item] {
    (keeps ? [Query.Item(name: "keep", value: "true")] : [])
      + (handsBack ? [Query.Item(name: "unbegun", value: "true")] : [])
      + (indexes ?? []).map { Query.Item(name: "index", value: String($0)) }
  }
}
