package import HTTP

/// Which process of which coordinator asks: a node refuses those of an older epoch of the same name.
package struct ShardSender: Sendable, Hashable {
  package let name: String
  package let epoch: Int
  /// Tells two processes with the same epoch apart. Released coordinators have none.
  package let token: UInt64?

  package init(name: String, epoch: Int, token: UInt64? = nil) {
    (self.name, self.epoch, self.token) = (name, epoch, token)
  }

  package init(_ query: Query) throws(QueryFault) {
    name = query["coordinator"] ?? ""
    epoch = try query.number("epoch")
    token = try query["term"].map { text throws(QueryFault) in
      guard let token = UInt64(text, radix: 16) else {
        throw QueryFault(name: "term", text: text, wanted: "up to 16 hexadecimal digits")
      }
      return token
    }
  }

  package var items: [Query.Item] {
    [Query.Item(name: "coordinator", value: name), Query.Item(name: "epoch", value: String(epoch))]
      + (token.map { [Query.Item(name: "term", value: String($0, radix: 16))] } ?? [])
  }
}
