package import Clockwork
package import HTTP

/// The metadata that a coordinator sends with a shard: the query of `POST /shards`. A shard is a group of tasks from
/// one batch, sent to one node; the tasks themselves are in the request body.
package struct ShardParameters: Sendable, Equatable {
  package let id: UUIDv7
  /// The coordinator's ID for the batch.
  package let batch: String?
  /// The coordinator process that sends the shard.
  package let sender: ShardSender
  package var process: MemberProcessID?
  /// The IDs of earlier shards whose results the coordinator has stored durably, so that the node can discard them.
  package let acknowledgedShards: [UUIDv7]
  /// The W3C trace context of the request that submitted the batch.
  package let trace: TraceParent?
  /// The time from the shard's arrival until the earliest deadline of its tasks. At that deadline, the node returns the
  /// tasks that have not started to the coordinator. The node keeps this timer itself, because the coordinator may be
  /// unavailable to cancel the tasks.
  package let beginWithin: Duration?
  /// The durable length of the batch's results log in the coordinator's journal (its stored tasks and results). The
  /// node records it, so that a coordinator that restarts from a stale copy of the journal can be detected.
  package var durableBytes = 0
  /// If set, only the node process whose `ShardHistory` (its record of accepted shards) has this ID may accept the
  /// shard.
  ///
  /// This protects against a request that is delayed until after the node restarts. The old process may have reported
  /// that it never accepted the shard, and the coordinator may then have resent the tasks. If the new process accepted
  /// the delayed request, the tasks would run twice.
  package var history: UInt64?
  /// Whether another node would take over a download if the receiving node's store (its destination for downloads)
  /// fails. If so, the receiving node deletes the partial file after such a failure, instead of keeping it to resume
  /// later.
  package var hasStorePeer = false

  private static let beginWithinParameter = "begin_within_ms"

  package init(
    id: UUIDv7, batch: String?, sender: ShardSender, acknowledgedShards: [UUIDv7] = [], trace: TraceParent? = nil,
    beginWithin: Duration? = nil
  ) {
    self.trace = trace
    self.beginWithin = beginWithin
    self.id = id
    self.batch = batch
    self.sender = sender
    self.acknowledgedShards = acknowledgedShards
  }

  package init(_ query: Query) throws(QueryParameterError) {
    id = try query.identifier("id")
    batch = query["batch"]
    sender = try ShardSender(query)
    process = try MemberProcessID(query)
    trace = query[TraceParent.field].flatMap { TraceParent($0) }
    beginWithin =
      query[Self.beginWithinParameter] == nil ? nil : .milliseconds(try query.number(Self.beginWithinParameter))
    durableBytes = try query.number("durable_bytes")
    history = query["history"].flatMap { UInt64($0, radix: 16) }
    hasStorePeer = query["store_peer"] == "true"
    var acknowledgedShards: [UUIDv7] = []
    for list in query.values("done") {
      for text in list.split(separator: ",") {
        acknowledgedShards.append(try Query.identifier(String(text), of: "done"))
      }
    }
    self.acknowledgedShards = acknowledgedShards
  }

  package var queryItems: [Query.Item] {
    var queryItems = [Query.Item(name: "id", value: id.text)]
    if let batch { queryItems.append(Query.Item(name: "batch", value: batch)) }
    queryItems += sender.queryItems + (process?.queryItems ?? [])
    if let trace { queryItems.append(Query.Item(name: TraceParent.field, value: trace.text)) }
    if let beginWithin {
      queryItems.append(
        Query.Item(name: Self.beginWithinParameter, value: String(Int(beginWithin.inMilliseconds.rounded(.up)))))
    }
    queryItems.append(Query.Item(name: MessageVersion.name, value: String(MessageVersion.current)))
    if durableBytes > 0 { queryItems.append(Query.Item(name: "durable_bytes", value: String(durableBytes))) }
    if let history { queryItems.append(Query.Item(name: "history", value: String(history, radix: 16))) }
    if hasStorePeer { queryItems.append(Query.Item(name: "store_peer", value: "true")) }
    if !acknowledgedShards.isEmpty {
      queryItems.append(Query.Item(name: "done", value: acknowledgedShards.map(\.text).joined(separator: ",")))
    }
    return queryItems
  }
}
