package import Clockwork
internal import JSON
internal import Loop
internal import Messages

/// The state of one task in a node's `TaskPool`, from its registration until the pool removes it.
///
/// Guarded by: the pool's event loop.
package final class TaskRecord: @unchecked Sendable {
  enum State {
    case queued
    /// The task waits for its initial delay, or for the backoff before its next attempt.
    case backingOff(LoopTimer)
    /// The task is held back until the coordinator has caught up with reading the shard's results (backpressure).
    case heldBack
    case running(Attempt)
    /// The task is assigned to a loop, and waits for a rate or concurrency limit, a connection or a worker process.
    case waitingToStart(Attempt)
    /// The task was cancelled and has not ended yet.
    case stopping(Attempt)
    case ended(TaskEnding)
  }

  enum Owner {
    /// A client registered the task directly with this node, which retains the result. `submitter` is the name of the
    /// client's token or certificate, if any.
    case node(submitter: String?)
    /// The task belongs to a shard, which forwards the result to the coordinator. `index` is the task's index in its
    /// batch.
    case shard(ShardRun, index: Int)
  }

  package let id: UUIDv7
  /// The task's position in registration order. IDs cannot provide that order within one millisecond.
  let serial: Int
  /// The metrics of the task's type.
  let type: TaskTypeCounts
  /// The task's `id`, which the submitter chose.
  let name: String?
  /// The submitter's metadata, which is echoed in the result.
  let meta: JSONValue?
  /// The size that the task counts toward the pool's byte budget until it ends.
  let bytes: Int
  let owner: Owner
  /// The time of registration on the wall clock. `acceptedAt` is the same moment on the monotonic clock.
  let createdAt: Timestamp
  let acceptedAt: Instant

  /// Everything that is needed to run the task. Set to nil when the task ends, so that only the result is retained.
  var checkedTask: CheckedTask?
  var state = State.queued
  /// The number of attempts that have begun. For a shard's task, this includes the attempts before this shard.
  var attemptsBegun: Int
  /// When the task's first attempt on this node began. Nil if none has begun.
  var firstStart: Instant?
  /// How long the task had waited for a limit, a connection or a worker process before `firstStart`.
  var heldDuration = Duration.zero
  /// The details, such as warnings, that the last attempt reported in addition to its outcome.
  var remarks = AttemptRemarks()
  /// The latest eviction that has reached the task. A shard's task that has not begun then returns to its coordinator.
  var eviction: Eviction?
  /// The failure that caused the latest retry. The task's status shows it during the backoff.
  var lastFailure: TaskFailure?
  /// Cancels the task when its `deadline_s` expires.
  var deadlineTimer: LoopTimer?
  /// Whether `deadlineTimer` has fired.
  var isOverdue = false
  /// The pending waits for a set of tasks that includes this task. Each is notified when this task ends.
  @exclusivity(unchecked) var joins: [Join] = []
  /// Called once, when the task ends.
  var whenEnded: ((TaskRecord) -> Void)?
  /// The task's links in two intrusive lists of `TaskRegistry`: the list for its state, and the list of all tasks.
  var stateLinks = TaskListLinks()
  var registryLinks = TaskListLinks()

  init(
    id: UUIDv7, serial: Int, type: TaskTypeCounts, checkedTask: CheckedTask, owner: Owner, attemptsBefore: Int,
    createdAt: Timestamp, acceptedAt: Instant
  ) {
    self.id = id
    self.serial = serial
    self.checkedTask = checkedTask
    self.owner = owner
    self.type = type
    self.createdAt = createdAt
    self.acceptedAt = acceptedAt
    name = checkedTask.name
    meta = checkedTask.meta
    bytes = checkedTask.bytes
    attemptsBegun = attemptsBefore
  }

  /// The group in which all directly registered tasks queue to start.
  private static let directTaskGroup = StartGroup(sender: nil)

  var startGroup: StartGroup {
    if case .shard(let shard, _) = owner { shard.startGroup } else { Self.directTaskGroup }
  }

  /// The reason why a shard's task has not begun, which the node reports to the coordinator. Nil once the task has
  /// begun.
  var holdReason: HoldReason? {
    switch state {
    case .queued, .heldBack: .capacity
    case .backingOff: .backoff
    case .running(let attempt), .waitingToStart(let attempt), .stopping(let attempt): attempt.pass?.holdReason
    case .ended: nil
    }
  }

  /// Whether the task was registered with this node, and an attempt of it has run.
  var isStartedDirectTask: Bool { if case .node = owner { firstStart != nil } else { false } }

  var isStopping: Bool { if case .stopping = state { true } else { false } }

  package var hasEnded: Bool {
    if case .ended = state { true } else { false }
  }
}

/// The outcome and timing of a finished task, as reported to its submitter.
package struct TaskEnding: Sendable {
  package let outcome: TaskOutcome
  /// When the task ended, on the monotonic clock. `finishedAt` is the same moment on the wall clock.
  package let endedAt: Instant
  package let finishedAt: Timestamp
  /// The time from registration to the first start, or to the end if the task never started.
  package let queued: Duration
  /// The duration of the last attempt. Zero if the task never started.
  package let duration: Duration

  /// The memory that the result uses in addition to the `TaskRecord`, in bytes.
  var bytes: Int {
    switch outcome {
    case .ok(let value): value.bytes.count
    case .error(let failure): failure.message.utf8.count
    case .cancelled: 0
    }
  }
}
