internal import Clockwork
package import JSON
internal import Loop
internal import Messages
internal import Net

/// How a task, or one attempt at it, ended.
package enum TaskOutcome: Sendable {
  case ok(JSONValue)
  /// Apart, for it is large: most outcomes are none, and each is handed on several times.
  indirect case error(TaskFailure)
  case cancelled

  /// Of an attempt that has done something before it failed, whatever its last request can say of itself.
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

  /// - Parameter ignoresURL: the request has a secret in its URL, which the value repeats.
  func hasOtherData(than masked: TaskOutcome, ignoresURL: Bool) -> Bool {
    guard case .ok(let before) = self, case .ok(let after) = masked, before.bytes != after.bytes else { return false }
    guard ignoresURL, let old = before.members, let new = after.members else { return before != after }
    return zip(old, new).contains { old, new in !(old.key == "url") && old.value != new.value }
  }

  var excused: TaskOutcome {
    guard case .error(var failure) = self else { return self }
    failure.isExcused = true
    return .error(failure)
  }
}

/// One run of a task on one loop: the link between the pool, which counts it, and the loop, which runs it.
///
/// Guarded by: the thread of its runner's loop, but for `record`, whose variables are the pool's.
final class Attempt: @unchecked Sendable {
  enum Phase {
    /// Among those that its loop has yet to start, or waiting at the gate.
    case waiting
    /// Handed to the loop's executor; its body has not begun.
    case starting(TaskRun)
    /// Its body waits for a connection to its host, or a process of its worker: it has not begun.
    case held(TaskRun)
    case running(TaskRun, LoopTimer, startedAt: Instant)
    /// Told to stop before its body began.
    case skipped
    /// Told to stop; the timer ends the patience with its clean-up. Nil: before it had begun.
    case cleaningUp(TaskRun, LoopTimer, startedAt: Instant?)
    /// Its result was given, but it still runs.
    case abandoned
    case over
  }

  let record: TaskRecord
  let typeName: String
  let prepared: PreparedTask
  let number: Int
  let timeout: Duration
  /// As the task's submitter said; nil: nothing.
  let saysRepeatable: Bool?
  let attemptsLeft: Int
  /// Nil for a task that no coordinator sent.
  let pass: TaskPass?
  /// Which of the pool's runners it was given to.
  let place: Int
  /// Those among which it waits there for its start.
  let startLine: StartLine
  /// Its index in its batch; nil for a task that no coordinator sent.
  let index: UInt32?

  var isPickedUp = false
  var phase = Phase.waiting
  /// Its time begins when it has all that it waits for: its loop, and what its type needs besides.
  var deadline = Instant.distantFuture

  init(record: TaskRecord, draft: CheckedTask, number: Int, place: Int, pass: TaskPass?) {
    self.record = record
    startLine = record.startLine
    index = if case .shard(_, let index) = record.owner { UInt32(clamping: index) } else { nil }
    typeName = draft.type.name
    prepared = draft.prepared
    (timeout, saysRepeatable) = (draft.timeout, draft.saysRepeatable)
    (self.pass, attemptsLeft) = (pass, max(0, draft.attempts - number))
    isToldToWait = pass?.isLimited ?? false
    self.number = number
    self.place = place
  }

  /// What its value takes of the node's memory for bodies, until whoever sends that counts it.
  var share: BodyReservation?
  var remarks = AttemptRemarks()

  /// Whether the pool was told that it waits.
  var isToldToWait: Bool
  /// Since when its body has waited, or had waited before it began.
  var heldSince: Instant?

  var isHeld: Bool { if case .held = phase { true } else { false } }

  /// Nil for one that was stopped before it had begun.
  var spanUntilNow: AttemptSpan? {
    let now = MonotonicClock.now
    let begin: Instant? =
      switch phase {
      case .running(_, _, let startedAt): startedAt
      case .cleaningUp(_, _, let startedAt): startedAt
      // It failed by itself before it had its place: that is its end, and took no time.
      case .held: now
      case .waiting, .starting, .skipped, .abandoned, .over: nil
      }
    return begin.map { begin in
      let begin = min(now, max(begin, remarks.notBefore))
      return AttemptSpan(begin: begin, end: now, held: heldSince.map { begin - $0 } ?? .zero, remarks: remarks)
    }
  }

  /// What a task that is not repeatable sent before its time was up may have been heeded.
  var timedOut: TaskFailure {
    TaskFailure(.timeout, "the attempt took longer than its timeout_s of \(timeout.inSeconds)")
  }
}

/// When an attempt ran: what it waited for its place before, or its report after, is not counted.
struct AttemptSpan: Sendable {
  let begin: Instant
  let end: Instant
  /// The part of the wait before that was for its place, and not for its loop.
  let held: Duration
  var remarks = AttemptRemarks()
  var duration: Duration { end - begin }
}

/// What an attempt reports besides its outcome.
struct AttemptRemarks: Sendable {
  /// Its `start_at`: the attempt only prepares until then.
  var notBefore = Instant.zero
  /// The worst over its `start_at` and its `wait_until` steps.
  private(set) var lateMilliseconds: Double?
  var stepRetries = 0
  /// Only of an attempt that succeeded.
  var additions: TaskAdditions?
  var worker: WorkerReport?
  var warnings: TaskWarnings?

  mutating func recordLateness(_ late: Duration) { lateMilliseconds = max(lateMilliseconds ?? 0, late.inMilliseconds) }
}

/// What a runner tells the pool, in batches.
enum AttemptReport: Sendable {
  /// `span` is nil when it never began. Indirect, because a report is copied several times.
  indirect case ended(Attempt, TaskOutcome, span: AttemptSpan?, releasesPlace: Bool)
  /// It has waited for its connection or process for a while, and does still; or it has that at last.
  case waitsForPlace(Attempt, Bool)
  /// Its shard may have a start report to send.
  case progressed(Attempt)
  /// An attempt that had ignored its cancellation is over at last.
  case placeReleased(Attempt)
}
