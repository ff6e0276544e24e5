package import Clockwork
package import Messages

/// The output of the scheduler, a pure state machine that decides which node runs which task.
extension Scheduler {
  /// An action for the scheduler's shell (the code that does its I/O). The shell performs effects in the order in which
  /// they were emitted. Large cases are indirect, so that `taskEnded` is cheap to queue.
  package enum Effect: Sendable {
    indirect case send(Shard)
    /// Reconnect to a shard that an earlier coordinator process sent. `wireID` is the shard's ID on its node.
    indirect case attach(Shard, wireID: UUIDv7)
    /// Cancel the shard's running tasks on the node. Each attempt still ends with a result of its own.
    case cancelShard(ShardID, node: String)
    /// Cancel only the tasks with these indexes on the node, because the scheduler has settled them in another way. Any
    /// further results for them are ignored. The shard's other tasks keep running.
    case cancelTasks(ShardID, node: String, [Int])
    /// Ask the node to return the tasks with these indexes, except those that have started.
    case recall(ShardID, node: String, [Int])
    /// Close the shard's HTTP request, because its node is gone and none of its tasks is outstanding.
    case dropShard(ShardID)
    /// A task has its final result.
    case taskEnded(TaskEnd)
    /// An attempt failed, but it was not the task's last attempt.
    indirect case attemptFailed(FailedAttempt)
    /// Write to the journal that a host or rate limit key is paused (see `KeyPause`), because a restarted coordinator
    /// must still obey the pause.
    indirect case keyPaused(KeyPause)
    /// Record that a node went down while it had tasks. A restarted coordinator needs this history to find tasks that
    /// crash their nodes.
    indirect case nodeLost(NodeLossReport)
    /// A node was taken out of service, because it cannot reach hosts that other nodes can reach.
    indirect case nodeEjected(EjectedNode)
    /// The ejected node with this name is back in service.
    case nodeRestored(String)
    /// A node has a new problem, but stays in service.
    indirect case nodeImpaired(ImpairedNode)
    /// The node with this name cannot load a batch's program, so `taskWarnings` may have a new entry.
    case programDeclined(node: String)
    /// The scheduler has paused a batch on its own initiative.
    indirect case batchAutoPaused(UUIDv7, StopCause)
    /// Every task of the batch has a result, and the scheduler has removed the batch.
    indirect case batchEnded(UUIDv7, BatchProgress)
    /// Deliver `Input.wake` at this time. The scheduler requests any later wakeup after that input.
    case wake(at: Instant)
    /// An input was ignored because it was stale or invalid.
    case ignored(Ignored)
  }

  /// The reason why an input was ignored.
  package enum Ignored: Sendable, Equatable {
    case unknownBatch(UUIDv7)
    /// The batch to add already exists.
    case knownBatch(UUIDv7)
    /// The batch accepts no more tasks.
    case closedBatch(UUIDv7)
    case unknownNode(String)
    /// The shard has already ended, and none of its tasks is outstanding.
    case unknownShard
    /// The shard does not contain the task with this index.
    case foreignIndex(Int)
    /// The task already has a result, or is running in another shard. The first result wins.
    case lateResult(index: Int)
  }
}

/// A group of one batch's tasks that is sent to one node in one HTTP request.
package struct Shard: Sendable {
  package struct Entry: Sendable, Equatable {
    /// The task's index in its batch.
    package let index: UInt32
    /// The attempt number, starting at 1.
    package let attempt: UInt16
    /// Whether the task is safe to run more than once.
    package let isRepeatable: Bool

    package init(index: UInt32, attempt: UInt16, isRepeatable: Bool = true) {
      self.index = index
      self.attempt = attempt
      self.isRepeatable = isRepeatable
    }
  }

  package let id: ShardID
  package let node: String
  package let batch: UUIDv7
  package var entries: [Entry]
  /// Identifies the node process that the shard is meant for, by the ID of its `ShardHistory` (its record of accepted
  /// shards). The dispatcher sets this ID. Any other process must refuse the shard, because a restarted node does not
  /// know what its predecessor reported about the shard, and may run a release that lacks features the shard needs.
  package internal(set) var history: UInt64?

  package init(id: ShardID, node: String, batch: UUIDv7, entries: [Entry]) {
    self.id = id
    self.node = node
    self.batch = batch
    self.entries = entries
  }
}

/// The final result of a task.
///
/// This is a class because it passes through a dozen loops and queues, each of which would copy a struct and retain its
/// references.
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
  /// One of the terminal states: `ok`, `error`, `cancelled` or `unknown`.
  package let status: TaskState
  package let detail: Detail
  /// The node of the last attempt; nil if there was no attempt.
  package let node: String?
  package let attempts: Int
  /// False only if it is certain that no attempt had side effects.
  package let mayHaveActed: Bool
  /// The time from the batch's acceptance until the task was added to the batch.
  package let arrivalMilliseconds: Int64
  /// The time from when the task was added until its last attempt started.
  package let queuedMilliseconds: Double
  package let durationMilliseconds: Double
  /// The task's host and rate limit key.
  package let target: TaskTarget
  /// How long after its scheduled time the task ran; nil if it had no scheduled time.
  package let lateMilliseconds: Double?
  /// Child tasks that this task adds to its batch. If this is set, the batch does not end until the shell reports, with
  /// `Input.parentsSettled`, that it has handled them.
  package let additions: TaskAdditions?
  /// Details from the worker process that ran the task, if one did.
  package let worker: WorkerReport?
  package let warnings: TaskWarnings?

  package init(
    batch: UUIDv7, index: Int, status: TaskState, detail: Detail, node: String? = nil, attempts: Int = 0,
    mayHaveActed: Bool = true, arrivalMilliseconds: Int64 = 0, queuedMilliseconds: Double = 0,
    durationMilliseconds: Double = 0, target: TaskTarget = .none, lateMilliseconds: Double? = nil,
    additions: TaskAdditions? = nil, worker: WorkerReport? = nil, warnings: TaskWarnings? = nil
  ) {
    self.lateMilliseconds = lateMilliseconds
    self.additions = additions
    self.worker = worker
    self.warnings = warnings
    self.target = target
    self.arrivalMilliseconds = arrivalMilliseconds
    self.batch = batch
    self.index = index
    self.status = status
    self.detail = detail
    self.node = node
    self.attempts = attempts
    self.mayHaveActed = mayHaveActed
    self.queuedMilliseconds = queuedMilliseconds
    self.durationMilliseconds = durationMilliseconds
  }

  var withoutAdditions: TaskEnd {
    TaskEnd(
      batch: batch, index: index, status: status, detail: detail, node: node, attempts: attempts,
      mayHaveActed: mayHaveActed, arrivalMilliseconds: arrivalMilliseconds, queuedMilliseconds: queuedMilliseconds,
      durationMilliseconds: durationMilliseconds, target: target, lateMilliseconds: lateMilliseconds, worker: worker,
      warnings: warnings)
  }
}

/// A period in which no task with a given rate limit key (a host or custom name) may start, because of a server's
/// `Retry-After` or a slow rate limit. `batch` and `index` identify the task that caused the pause.
package struct KeyPause: Sendable {
  package let batch: UUIDv7
  package let index: Int
  package let key: TaskKey?
  package let until: Instant
  /// For a slow rate limit, the interval between task starts, which ends at `until`. Nil for a `Retry-After`.
  package var interval: Duration?
}
