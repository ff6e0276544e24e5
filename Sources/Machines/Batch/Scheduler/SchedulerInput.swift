package import Clockwork
package import Messages

/// The input of the scheduler, a pure state machine that decides which node runs which task.
extension Scheduler {
  /// An event for the scheduler to handle.
  ///
  /// An open batch is one that can still receive tasks. A key is the host or custom name by which tasks are
  /// rate-limited. A repeatable task is safe to run more than once.
  package enum Input: Sendable {
    /// A new batch is durable in the journal. The input is ignored if the scheduler already has the batch.
    case batchAdded(UUIDv7, TaskTable)
    /// More tasks are durable in the journal. They were added to an open batch, or are children that its tasks created.
    case tasksAdded(UUIDv7, TaskTable)
    /// `count` results that create child tasks (their parents) have finished adding those children.
    case parentsSettled(UUIDv7, count: Int)
    /// An open batch was closed permanently, and accepts no more tasks.
    case batchClosed(UUIDv7)
    /// A node has joined, or has reported its current status.
    case node(NodeReport)
    /// A member has died, left the cluster or stopped acting as a node. Its outstanding attempts are lost.
    case nodeGone(name: String)
    /// The shard is being written to its node. Without this input, the shard is timed from the effect that sent it.
    case transmitted(ShardID)
    /// A node's start report, which lists the shard's tasks that have not started, with the reasons. The report also
    /// acknowledges the shard.
    case held(ShardID, [HeldTask])
    /// Attempts of the shard's tasks have ended.
    case attempts(ShardID, [AttemptResult])
    case shardEnded(ShardID, ShardEnd)
    /// Gossip has declared the shard's node dead, but its process may still be running. Repeatable tasks are queued
    /// again. Other tasks wait for their results or for `shardEnded`.
    case shardStranded(ShardID)
    /// These non-repeatable tasks were cancelled, and no longer wait for their silent node to confirm that.
    case tasksAbandoned(ShardID, [Int])
    case cancel(UUIDv7)
    case cancelTasks(UUIDv7, TaskCancellation)
    /// Pauses (true) or resumes (false) a batch. No tasks of a paused batch are sent.
    case pause(UUIDv7, Bool)
    /// Restores the remaining time of a `Retry-After` that an earlier coordinator received.
    case keyPaused(TaskKey, remaining: Duration)
    /// Restores the remaining wait until a slow rate limit allows the next start, as recorded by an earlier
    /// coordinator.
    case keyPaced(TaskKey, remaining: Duration, interval: Duration)
    /// A batch has a new priority or new limits.
    case change(UUIDv7, BatchChange)
    /// Whether the storage for results is full. No tasks are sent while it is full.
    case resultStorageFull(Bool)
    /// Begins (true) or ends (false) a group of inputs. Each takes effect at once, but shards are planned only at the
    /// end, for all of them together. Groups do not nest.
    case grouping(Bool)
    /// The time that `Effect.wake` requested has come.
    case wake
  }
}

/// A shard that an earlier coordinator sent, and that its node may still be running.
package struct AdoptedShard: Sendable, Equatable {
  /// The shard's ID on its node.
  package var wireID: UUIDv7
  package var node: String
  package var indexes: [UInt32]

  package init(wireID: UUIDv7, node: String, indexes: [UInt32]) {
    self.wireID = wireID
    self.node = node
    self.indexes = indexes
  }
}

/// A node's status, combined from gossip and from the node's own reports.
package struct NodeReport: Sendable, Equatable {
  package enum Availability: Sendable, Equatable {
    /// The node accepts new shards.
    case open
    /// In these states, the node keeps its tasks but gets no new ones.
    case suspect, slow, draining
  }

  package var name: String
  package var availability: Availability
  /// The maximum number of tasks that the node runs at once.
  package var capacity: Int
  /// The number of tasks on the node, from all senders.
  package var load: Int
  /// The number of coordinators that have tasks on the node, which may include this coordinator.
  package var coordinators: Int
  package var taskTypes: [String]
  /// For each task type that runs in worker processes, how many tasks those processes run at once.
  package var workerSlots: [String: Int]
  /// The node's maximum number of connections to one host; nil if the node does not report it.
  package var connectionsPerHost: Int?
  /// The subset of `taskTypes` whose tasks are safe to run more than once.
  package var repeatableTypes: [String] = []
  package var tags: [String: String] = [:]
  /// An ID that changes each time the node starts. It is set only in a report that the node has just sent, because the
  /// scheduler takes it as proof that this process is alive.
  package var process: UInt64?
  /// The ID of the node's `ShardHistory` (its record of accepted shards).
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
