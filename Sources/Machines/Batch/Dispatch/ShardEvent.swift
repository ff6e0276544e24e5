package import Clockwork
package import Messages

/// An event on the HTTP request that sends a shard to its node, or that re-attaches to the shard to resume its result
/// stream.
package enum ShardEvent: Sendable {
  /// The node has the shard and starts to stream its results. `after` is the number of results that it skips, or nil if
  /// the node does not report that.
  case accepted(after: Int?)
  case results([AttemptResult])
  /// The shard's tasks that the node has accepted but not started. The node has started all other tasks.
  case held([HeldTask])
  /// A heartbeat from the node.
  case alive
  /// A result could not be parsed. `index` is its task, if that can be determined. `isTruncated` is true if the
  /// remainder of the response cannot be read either.
  case unreadable(index: Int?, reason: String, isTruncated: Bool)
  /// The response violates the protocol.
  case malformed(reason: String)
  /// The request has ended.
  case ended(ShardRequestOutcome)
}

/// How a request for a shard ended.
package enum ShardRequestOutcome: Sendable {
  /// The node has sent all results.
  case complete
  /// The connection failed or the response was cut short. `isRefused` is true if the connection was refused.
  case broken(reason: String, isRefused: Bool)
  /// The request certainly did not reach the node.
  case unsent(reason: String, isRefused: Bool)
  /// The node responded with an error status instead of results. `historySpan` is how far back in time the node
  /// remembers every shard that it accepted. `neverAcceptedBy` is the ID of the node's `ShardHistory` (its record of
  /// accepted shards), if that history proves that the node never accepted this shard.
  case refused(
    status: Int, reason: String, retryAfter: Duration?, historySpan: Duration?, neverAcceptedBy: UInt64? = nil)
}

/// The outcome of reading a shard's tasks from the journal.
package struct ShardReadResult: Sendable {
  /// The ID under which the node will know the shard.
  package var wireID: UUIDv7
  /// The indexes of tasks whose record is corrupt, so that reading again would not help.
  package var lost: [Int]
  /// The indexes of tasks that refer to uploaded code that their batch does not have.
  package var withoutCode: [Int] = []
  /// How many of the remaining tasks, counted from the first, the request contains. Zero if the journal cannot be read
  /// at the moment.
  package var count: Int

  package init(wireID: UUIDv7, lost: [Int] = [], count: Int) {
    self.wireID = wireID
    self.lost = lost
    self.count = count
  }
}
