internal import Clockwork
package import JSON
internal import Loop
internal import Messages
internal import Net

/// How a task, or one attempt at it, ended.
package enum TaskOutcome: Sendable {
  case ok(JSONValue)
  /// Indirect, because a failure is large, most outcomes are not failures, and each outcome is copied several times.
  indirect case error(TaskFailure)
  case cancelled

  /// This outcome, with a failure marked as possibly having had a side effect. Use it for an attempt that performed an
  /// action before it failed, even if its last request had no effect.
  var withEffect: TaskOutcome {
    guard case .error(var failure) = self else { return self }
    failure.mayHaveTakenEffect = true
    return .error(failure)
  }

  func masked(by mask: SecretMask) -> TaskOutcome {
    switch self {
    case .ok(let value): .ok(mask.value(value))
    case .error(let failure): .error(failure.masked(by: mask))
    case .cancelled: self
    }
  }

  /// Returns whether redacting secrets changed the data in a successful value.
  ///
  /// - Parameter ignoresURL: whether to ignore the value's `url` member, because the request's own URL contains a
  ///   secret.
  func hasDifferentData(than masked: TaskOutcome, ignoresURL: Bool) -> Bool {
    guard case .ok(let before) = self, case .ok(let after) = masked, before.bytes != after.bytes else { return false }
    guard ignoresURL, let old = before.members, let new = after.members else { return before != after }
    return zip(old, new).contains { old, new in !(old.key == "url") && old.value != new.value }
  }

  /// This outcome, with a failure marked as caused by a host outage, so that the coordinator does not count the
  /// attempt.
  var excused: TaskOutcome {
    guard case .error(var failure) = self else { return self }
    failure.isExcused = true
    return .error(failure)
  }
}

/// One run of a task on one event loop. It links the `TaskPool`, which does the accounting, to the `LoopRunner`, which
/// runs the task's body.
///
/// An attempt begins, and its timeout starts, only once it has the resource that it needs, such as a connection or a
/// worker process.
///
/// Guarded by: the thread of its runner's loop, except for `record`, whose mutable state belongs to the pool's loop.
final class Attempt: @unchecked Sendable {
  enum Phase {
    /// Queued on its event loop, or waiting for a rate or concurrency limit.
    case waiting
    /// Submitted to the loop's executor, but the body is not running yet.
    case starting(TaskRun)
    /// The body is waiting for a connection or a worker process, so the attempt has not begun.
    case held(TaskRun)
    /// The attempt has begun. The timer enforces its timeout.
    case running(TaskRun, LoopTimer, startedAt: Instant)
    /// Cancelled before the body ran.
    case skipped
    /// Cancelled, and the body is cleaning up. The timer ends the grace period. `startedAt` is nil if the attempt had
    /// not begun.
    case cleaningUp(TaskRun, LoopTimer, startedAt: Instant?)
    /// The grace period has expired and the outcome was reported, but the body is still running.
    case abandoned
    case finished
  }

  /// The pool's entry for the task, which all of its attempts share.
  let record: TaskRecord
  let typeName: String
  /// The task's parsed arguments, ready to run.
  let prepared: PreparedTask
  /// The number of this attempt, starting at 1.
  let number: Int
  let timeout: Duration
  /// The task's repeatability (idempotency) as its submitter declared it, or nil if the submitter did not.
  let declaredRepeatable: Bool?
  let attemptsLeft: Int
  /// The attempt's ticket for the node's rate and concurrency limits. Nil for a task that no coordinator sent.
  let pass: TaskPass?
  /// The index of the pool's runner that runs this attempt.
  let runnerIndex: Int
  /// The group with which this attempt is queued on its runner: the tasks of one shard, or those submitted directly to
  /// this node.
  let startGroup: StartGroup
  /// The task's index in its batch. Nil for a task that no coordinator sent.
  let index: UInt32?

  /// Whether the runner has taken the attempt from its queue and counted that in `startGroup`.
  var isPickedUp = false
  /// Whether the `AttemptLog` has the attempt's start.
  var isLogged = false
  var phase = Phase.waiting

  /// - Parameter startGroup: replaces the record's group, for an attempt that runs without a pool.
  init(
    record: TaskRecord, task: CheckedTask, number: Int, runnerIndex: Int, pass: TaskPass?, startGroup: StartGroup? = nil
  ) {
    self.record = record
    self.startGroup = startGroup ?? record.startGroup
    index = if case .shard(_, let index) = record.owner { UInt32(clamping: index) } else { nil }
    typeName = task.type.name
    prepared = task.prepared
    timeout = task.timeout
    declaredRepeatable = task.declaredRepeatable
    self.pass = pass
    attemptsLeft = max(0, task.attempts - number)
    isReportedAsWaiting = pass?.isLimited ?? false
    self.number = number
    self.runnerIndex = runnerIndex
  }

  /// The result value's reservation in the node's memory budget for bodies. It is held until the code that sends the
  /// result accounts for that memory.
  var bodyReservation: BodyReservation?
  var remarks = AttemptRemarks()

  /// Whether the pool currently lists this attempt as waiting rather than running. If so, the runner must notify the
  /// pool when the attempt begins.
  var isReportedAsWaiting: Bool
  /// When the attempt began to wait for a limit, a connection or a worker process. Nil if it never waited.
  var heldSince: Instant?

  var isHeld: Bool { if case .held = phase { true } else { false } }

  var isRepeatable: Bool { declaredRepeatable ?? prepared.isRepeatable }

  /// Whether the attempt is a flow that is not repeatable only because of writes that it may never get to.
  var isRestartableUntilWrite: Bool { prepared.isFlow && !prepared.isRepeatable && declaredRepeatable == nil }

  /// Whether the attempt, which has begun, is non-restartable: it cannot start again elsewhere, because it is not
  /// repeatable and, if it is a flow, has begun a write.
  func isNonRestartable(_ run: TaskRun) -> Bool {
    isRestartableUntilWrite ? run.shared.remarks.lastWrite != nil : !isRepeatable
  }

  /// The attempt's run time so far. Nil if the attempt was cancelled before it began.
  var spanUntilNow: AttemptSpan? {
    let now = MonotonicClock.now
    let begin: Instant? =
      switch phase {
      case .running(_, _, let startedAt): startedAt
      case .cleaningUp(_, _, let startedAt): startedAt
      // The attempt failed while it waited for a connection or worker process, so its run time is zero.
      case .held: now
      case .waiting, .starting, .skipped, .abandoned, .finished: nil
      }
    return begin.map { begin in
      // An attempt with a `start_at` time begins early to prepare. That preparation is not run time.
      let begin = min(now, max(begin, remarks.notBefore))
      return AttemptSpan(begin: begin, end: now, held: heldSince.map { begin - $0 } ?? .zero, remarks: remarks)
    }
  }

  /// The failure to report on a timeout. A request that was sent before the timeout may still have taken effect.
  var timeoutFailure: TaskFailure {
    TaskFailure(.timeout, "the attempt took longer than its timeout_s of \(timeout.inSeconds)")
  }
}

/// The interval during which an attempt ran. It excludes the wait before the attempt began and the time to report the
/// outcome.
struct AttemptSpan: Sendable {
  let begin: Instant
  let end: Instant
  /// How long the attempt waited for a limit, a connection or a worker process. Time in the event loop's queue is not
  /// included.
  let held: Duration
  var remarks = AttemptRemarks()
  var duration: Duration { end - begin }
}

/// What an attempt reports besides its outcome.
struct AttemptRemarks: Sendable {
  /// The task's `start_at` time. Until then, the attempt only prepares.
  var notBefore = Instant.zero
  /// The longest delay past a scheduled time, over the task's `start_at` and all of its `wait_until` steps.
  private(set) var lateMilliseconds: Double?
  /// The number of times that steps of a flow (a multi-step task) were retried within this attempt.
  var stepRetries = 0
  /// The tasks that this attempt adds to its batch. Set only if the attempt succeeded.
  var additions: TaskAdditions?
  /// The details that a worker process reported, if such a process ran the task.
  var worker: WorkerReport?
  var warnings: TaskWarnings?
  /// The latest write that a flow has begun.
  var lastWrite: FlowWrite.Name?
  /// Whether the node has stopped a flow before its first write, so that it starts again elsewhere.
  var isHandedBack = false

  mutating func recordLateness(_ late: Duration) { lateMilliseconds = max(lateMilliseconds ?? 0, late.inMilliseconds) }
}

/// An event that a runner reports to the pool. Reports are delivered in groups.
enum AttemptReport: Sendable {
  /// The attempt has an outcome. `span` is nil if the attempt never began. `releasesSlot` is false if the body is
  /// still running, and so still occupies its slot on the runner. Indirect, because a report is copied several times.
  indirect case ended(Attempt, TaskOutcome, span: AttemptSpan?, releasesSlot: Bool)
  /// If true, the attempt has been waiting for a connection or worker process for a while. If false, that wait has
  /// ended.
  case waitingChanged(Attempt, Bool)
  /// The attempt was dequeued or has begun, so its shard may have a progress report for the coordinator.
  case progressed(Attempt)
  /// An attempt that ignored its cancellation has finally ended, which frees its slot on the runner.
  case slotReleased(Attempt)
}
