package import HTTP

/// Which process of which coordinator asks: a node refuses those of an older epoch of the same name.
package struct ShardSender: Sendable, Equatable {
  package let name: String
  package var epoch: Int

  package init(name: String, epoch: Int) { (self.name, self.epoch) = (name, epoch) }

  package init(_ query: Query) throws(QueryFault) {
    name = query["coordinator"] ?? ""
    epoch = try query.number("epoch")
  }

  package var items: [Query.Item] {
    [Query.Item(name: "coordinator", value: name), Query.Item(name: "epoch", value: String(epoch))]
  }
}
