package import Clockwork
package import HTTP

/// What a coordinator says of a shard beside its tasks: the query of `POST /shards`.
package struct ShardHeading: Sendable, Equatable {
  package let id: UUIDv7
  /// As the coordinator calls it.
  package let batch: String?
  package let sender: ShardSender
  /// Shards whose results are durable with their coordinator: the node need not keep them.
  package let done: [UUIDv7]
  /// The story that its submission belongs to.
  package let trace: TraceParent?
  /// What has not begun so long after its arrival is handed back: a deadline is over then, and the coordinator may not
  /// be there to say so.
  package let beginWithin: Duration?
  /// Which answers the coordinator understands.
  package let version: Int
  /// The durable length of the batch's results log, by which a stale copy of the journal can be recognized.
  package var durableBytes = 0
  /// The only `ShardHistory` that may take it. Another process cannot know what its predecessor has proven.
  package var history: UInt64?
  /// Whether another node would take over a download if this node's store fails. Its partial file is then of no use.
  package var hasStorePeer = false

  private static let beginName = "begin_within_ms"

  package init(
    id: UUIDv7, batch: String?, sender: ShardSender, done: [UUIDv7] = [], trace: TraceParent? = nil,
    beginWithin: Duration? = nil, version: Int = MessageVersion.current
  ) {
    (self.trace, self.beginWithin) = (trace, beginWithin)
    (self.id, self.batch, self.sender, self.done, self.version) = (id, batch, sender, done, version)
  }

  package init(_ query: Query) throws(QueryFault) {
    id = try query.identifier("id")
    batch = query["batch"]
    sender = try ShardSender(query)
    trace = query[TraceParent.field].flatMap { TraceParent($0) }
    beginWithin = query[Self.beginName] == nil ? nil : .milliseconds(try query.number(Self.beginName))
    version = max(1, try query.number(MessageVersion.name))
    durableBytes = try query.number("durable_bytes")
    history = query["history"].flatMap { UInt64($0, radix: 16) }
    hasStorePeer = query["store_peer"] == "true"
    var done: [UUIDv7] = []
    for list in query.values("done") {
      for text in list.split(separator: ",") { done.append(try Query.identifier(String(text), of: "done")) }
    }
    self.done = done
  }

  package var items: [Query.Item] {
    var items = [Query.Item(name: "id", value: id.text)]
    if let batch { items.append(Query.Item(name: "batch", value: batch)) }
    items += sender.items
    if let trace { items.append(Query.Item(name: TraceParent.field, value: trace.text)) }
    if let beginWithin {
      items.append(Query.Item(name: Self.beginName, value: String(Int(beginWithin.inMilliseconds.rounded(.up)))))
    }
    if version > 1 { items.append(Query.Item(name: MessageVersion.name, value: String(version))) }
    if durableBytes > 0 { items.append(Query.Item(name: "durable_bytes", value: String(durableBytes))) }
    if let history { items.append(Query.Item(name: "history", value: String(history, radix: 16))) }
    if hasStorePeer { items.append(Query.Item(name: "store_peer", value: "true")) }
    if !done.isEmpty { items.append(Query.Item(name: "done", value: done.map(\.text).joined(separator: ","))) }
    return items
  }
}
