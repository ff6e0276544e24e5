package import Clockwork
package import Messages

/// What is heard of a request for a shard.
package enum ShardNews: Sendable {
  /// The node has the shard and gives its results: those behind so many, where it says so.
  case taken(after: Int?)
  case results([AttemptResult])
  /// Tasks of the shard that the node has and has not begun; it has begun all others.
  case held([HeldTask])
  /// The node says that it lives.
  case alive
  /// A result that cannot be read, and of which task it is, where that can be told. `isCut`: nothing behind it can be
  /// read on this request.
  case unreadable(index: Int?, why: String, isCut: Bool)
  /// What it says makes no sense.
  case senseless(why: String)
  case over(ShardAnswer)
}

/// How a request for a shard ended.
package enum ShardAnswer: Sendable {
  /// Everything was told.
  case whole
  /// The connection or the answer broke off. `isRefused`: nobody listens where the node was.
  case broken(why: String, isRefused: Bool)
  /// Nothing can have come to the node.
  case unsent(why: String, isRefused: Bool)
  /// Another answer than results. `knowledge`: for so long the node knows every shard that it took.
  /// `neverTakenBy`: the `ShardHistory` which proves that the node never took this one.
  case refused(status: Int, why: String, retryAfter: Duration?, knowledge: Duration?, neverTakenBy: UInt64? = nil)
}

/// What the journal gave of a shard's tasks.
package struct ShardReading: Sendable {
  /// The name under which the node is to know the shard.
  package var wireID: UUIDv7
  /// Tasks whose record is damaged: no later try would find them.
  package var lost: [Int]
  /// Tasks that name code which their batch does not have.
  package var withoutCode: [Int] = []
  /// How many of the others, from the first on, its request holds: none where the journal cannot be read now.
  package var count: Int

  package init(wireID: UUIDv7, lost: [Int] = [], count: Int) {
    (self.wireID, self.lost, self.count) = (wireID, lost, count)
  }
}
