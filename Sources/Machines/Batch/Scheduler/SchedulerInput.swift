package import Clockwork
package import Messages

extension Scheduler {
  package enum Input: Sendable {
    /// A batch that is safe in the journal. A batch that is known already is ignored.
    case batchAdded(UUIDv7, TaskTable)
    /// More tasks of an open batch, or the children of its results, safe in the journal.
    case tasksAdded(UUIDv7, TaskTable)
    /// So many results with additions have no more tasks to add.
    case parentsSettled(UUIDv7, count: Int)
    /// An open batch gets no more; it is closed for good.
    case batchClosed(UUIDv7)
    /// A node that appeared, or what it says of itself now.
    case node(NodeReport)
    /// Dead, left, or no longer a node: what it held is lost.
    case nodeGone(name: String)
    /// The shard is on its way to its node. Without this input, its times count from the effect that sent it.
    case transmitted(ShardID)
    /// A start report: the tasks that the node has not started, and why. It also acknowledges the shard.
    case held(ShardID, [HeldTask])
    case attempts(ShardID, [AttemptResult])
    case shardEnded(ShardID, ShardEnd)
    /// Gossip has declared the shard's node dead, but its process may live. Repeatable tasks are queued again; the
    /// others wait for their results or for `shardEnded`.
    case shardStranded(ShardID)
    case cancel(UUIDv7)
    case cancelTasks(UUIDv7, TaskCancellation)
    /// Whether the batch is paused: nothing new of it is sent then.
    case pause(UUIDv7, Bool)
    /// What is left of a `Retry-After` that an earlier coordinator got.
    case keyPaused(TaskKey, left: Duration)
    /// What is left of the interval of a slow rate that an earlier coordinator charged.
    case keyPaced(TaskKey, left: Duration, interval: Duration)
    /// A new priority or new limits.
    case change(UUIDv7, BatchChange)
    /// Whether results have no free space: nothing new is sent then.
    case full(Bool)
    /// A moment asked for by `Effect.wake` has come.
    case wake
  }
}

/// Tasks of a batch that a node may still have, under the id that the shard has there.
package struct AdoptedShard: Sendable, Equatable {
  package var wireID: UUIDv7
  package var node: String
  package var indexes: [UInt32]

  package init(wireID: UUIDv7, node: String, indexes: [UInt32]) {
    (self.wireID, self.node, self.indexes) = (wireID, node, indexes)
  }
}

/// A node as gossip and its own status describe it.
package struct NodeReport: Sendable, Equatable {
  package enum Availability: Sendable, Equatable {
    case open
    /// These keep what they have and get nothing new.
    case suspect, slow, draining
  }

  package var name: String
  package var availability: Availability
  /// Tasks that it runs at once.
  package var capacity: Int
  /// Tasks that it holds, whoever sent them.
  package var load: Int
  /// How many coordinators have tasks there, this one among them or not.
  package var coordinators: Int
  package var taskTypes: [String]
  /// By worker type, how many tasks its processes run at once.
  package var workerSlots: [String: Int]
  /// Connections that it has to one host at most; nil where it does not say.
  package var connectionsPerHost: Int?
  /// Of its types those whose tasks may run twice.
  package var repeatableTypes: [String] = []
  package var tags: [String: String] = [:]
  /// Whether it has a gate and acknowledges shards. Nodes of older releases do neither.
  package var enforcesLimits = false
  /// Its `MessageVersion`.
  package var version = 1
  /// Differs for each start of the node. Set only in a report that the node has just sent, because it proves that this
  /// process is alive.
  package var process: UInt64?
  /// The id of its `ShardHistory`. Nodes of older releases have none.
  package var shardHistory: UInt64?

  package init(
    name: String, availability: Availability = .open, capacity: Int, load: Int = 0,
    coordinators: Int = 0, taskTypes: [String], workerSlots: [String: Int] = [:]
  ) {
    self.workerSlots = workerSlots
    self.name = name
    self.availability = availability
    self.capacity = capacity
    self.load = load
    self.coordinators = coordinators
    self.taskTypes = taskTypes
  }
}
