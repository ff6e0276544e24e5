package import Clockwork
package import Messages

extension Scheduler {
  /// What the shell has to do, in this order. Large cases are indirect, so that `taskEnded` is cheap to queue.
  package enum Effect: Sendable {
    indirect case send(Shard)
    /// A shard that was sent before, by another process: the exchange with its node is to be taken up again.
    indirect case attach(Shard, wireID: UUIDv7)
    /// Running tasks of a shard are to be cancelled on its node; their attempts still end one by one.
    case cancelShard(ShardID, node: String)
    /// Tasks of a shard have their result from elsewhere: these are to be cancelled on its node, the others go on.
    /// Whatever still comes of them is ignored.
    case cancelTasks(ShardID, node: String, [Int])
    /// The node is to hand back those of these tasks that have not started.
    case recall(ShardID, node: String, [Int])
    /// The exchange is of no more use: its node is gone and everything in it is settled.
    case dropShard(ShardID)
    /// A task has its one result.
    case taskEnded(TaskEnd)
    /// An attempt that is not the last one: the task was queued again.
    indirect case attemptFailed(FailedAttempt)
    /// A `Retry-After` or a slow rate that a restarted coordinator must still obey.
    indirect case paused(KeyPause)
    /// A node went down under tasks: a restarted coordinator must still count that.
    indirect case nodeLost(NodeLossReport)
    indirect case nodeEjected(EjectedNode)
    /// The ejection of this node has ended.
    case nodeRestored(String)
    /// A node has a new problem that does not eject it.
    indirect case nodeImpaired(ImpairedNode)
    /// The scheduler has paused a batch by itself, for this reason.
    case stopped(UUIDv7, reason: String)
    /// Every task has its result; the scheduler has forgotten the batch.
    indirect case batchEnded(UUIDv7, BatchProgress)
    /// `Input.wake` is due then; a later one is asked for when that has come.
    case wake(at: Instant)
    /// The input said something stale or impossible.
    case ignored(Ignored)
  }

  package enum Ignored: Sendable, Equatable {
    case unknownBatch(UUIDv7)
    case knownBatch(UUIDv7)
    /// It takes no more tasks.
    case closedBatch(UUIDv7)
    case unknownNode(String)
    /// Its exchange is over, and what it carried is settled.
    case unknownShard
    /// The shard did not carry the index.
    case foreignIndex(Int)
    /// The task has a result, or runs elsewhere now: the first result wins.
    case lateResult(index: Int)
  }
}

/// Tasks of one batch for one node, for one exchange.
package struct Shard: Sendable {
  package struct Entry: Sendable, Equatable {
    package let index: UInt32
    /// From 1.
    package let attempt: UInt16
    package let isRepeatable: Bool

    package init(index: UInt32, attempt: UInt16, isRepeatable: Bool = true) {
      (self.index, self.attempt, self.isRepeatable) = (index, attempt, isRepeatable)
    }
  }

  package let id: ShardID
  package let node: String
  package let batch: UUIDv7
  package var entries: [Entry]
  /// The `ShardHistory` of the node process that it goes to; the dispatch machine sets it. No other process may take
  /// it: a successor cannot know what has been proven about the shard, and may be a release that lacks its features.
  package internal(set) var history: UInt64?

  package init(id: ShardID, node: String, batch: UUIDv7, entries: [Entry]) {
    self.id = id
    self.node = node
    self.batch = batch
    self.entries = entries
  }
}

/// The one result of a task.
///
/// A class, because it passes through a dozen loops and queues, and each would copy a struct with its references.
package final class TaskEnd: Sendable {
  package enum Detail: Sendable {
    case none
    /// A value's JSON bytes.
    case value(ArraySlice<UInt8>)
    /// An error object's JSON bytes.
    case error(ArraySlice<UInt8>)
    case failure(ErrorCode, message: String)
  }

  package let batch: UUIDv7
  package let index: Int
  /// One of the four ends.
  package let status: TaskState
  package let detail: Detail
  /// Where the last attempt ran; nil when there was none.
  package let node: String?
  package let attempts: Int
  /// False only where none of its attempts can have taken effect.
  package let mayHaveActed: Bool
  /// From the batch's acceptance to the task's arrival.
  package let arrivalMilliseconds: Int64
  /// From the task's arrival to the last attempt's start.
  package let queuedMilliseconds: Double
  package let durationMilliseconds: Double
  package let target: TaskTarget
  /// How long after its start time it acted; nil if it had none.
  package let lateMilliseconds: Double?
  /// The batch does not end before `Input.parentsSettled` has counted this result.
  package let additions: TaskAdditions?
  package let worker: WorkerReport?
  package let warnings: TaskWarnings?

  package init(
    batch: UUIDv7, index: Int, status: TaskState, detail: Detail, node: String? = nil, attempts: Int = 0,
    mayHaveActed: Bool = true, arrivalMilliseconds: Int64 = 0, queuedMilliseconds: Double = 0,
    durationMilliseconds: Double = 0, target: TaskTarget = .none, lateMilliseconds: Double? = nil,
    additions: TaskAdditions? = nil, worker: WorkerReport? = nil, warnings: TaskWarnings? = nil
  ) {
    (self.lateMilliseconds, self.additions, self.worker, self.warnings) = (
      lateMilliseconds, additions, worker, warnings
    )
    (self.target, self.arrivalMilliseconds) = (target, arrivalMilliseconds)
    (self.batch, self.index, self.status, self.detail) = (batch, index, status, detail)
    (self.node, self.attempts, self.mayHaveActed) = (node, attempts, mayHaveActed)
    (self.queuedMilliseconds, self.durationMilliseconds) = (queuedMilliseconds, durationMilliseconds)
  }

  var withoutAdditions: TaskEnd {
    TaskEnd(
      batch: batch, index: index, status: status, detail: detail, node: node, attempts: attempts,
      mayHaveActed: mayHaveActed, arrivalMilliseconds: arrivalMilliseconds, queuedMilliseconds: queuedMilliseconds,
      durationMilliseconds: durationMilliseconds, target: target, lateMilliseconds: lateMilliseconds, worker: worker,
      warnings: warnings)
  }
}

/// Until when a task, and the others with its key, must wait.
package struct KeyPause: Sendable {
  package let batch: UUIDv7
  package let index: Int
  package let key: TaskKey?
  package let until: Instant
  /// For a slow rate, the interval that ends then; nil for a `Retry-After`.
  package var interval: Duration?
}
