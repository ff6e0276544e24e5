internal import Clockwork
internal import Gate
internal import Loop

/// A child task under a deadline besides its attempt's timeout. A subclass, so that other tasks do not store deadlines.
///
/// Guarded by: the thread of the task's event loop. The deadlines are constant, so any thread can read them.
class TaskWithDeadlines<Value: Sendable>: SpawnedTask<Value>, @unchecked Sendable {
  private let deadlines: ChildDeadlines

  /// - Parameter deadlines: the task's own deadlines. Those of its ancestors apply too.
  init(of parent: TaskRun, deadlines: ChildDeadlines = ChildDeadlines(), _ operation: @escaping Operation) {
    self.deadlines = deadlines.earliest(with: parent.childDeadlines)
    super.init(of: parent, operation)
  }

  override var childDeadlines: ChildDeadlines? { deadlines }
}

/// A child task with its own timeout. The deadline of the parent task still applies.
///
/// Guarded by: the thread of the task's event loop.
final class LimitedTask<Value: Sendable>: TaskWithDeadlines<Value>, @unchecked Sendable {
  private let timeLimit: Duration
  /// Empty if an enclosing deadline is not later, because that timeout then cancels this task.
  private let ownDeadlines: ChildDeadlines
  private var timer: LoopTimer?
  /// Whether this task's own timeout cancelled it, as opposed to the timeout of an ancestor.
  private var didTimeOut = false

  /// - Parameter excludesWaits: whether the limit uses the `AttemptClock`, as the timeout of an attempt does.
  init(of parent: TaskRun, timeLimit: Duration, excludesWaits: Bool = false, _ operation: @escaping Operation) {
    self.timeLimit = timeLimit
    let now = MonotonicClock.now
    var deadlines = ChildDeadlines()
    if excludesWaits {
      let reading = parent.shared.clock.reading(at: now) + timeLimit
      if reading < min(parent.childDeadlines?.attemptClock ?? .distantFuture, parent.shared.clock.timeout) {
        deadlines.attemptClock = reading
      }
    } else if now + timeLimit < parent.deadline {
      deadlines.monotonic = now + timeLimit
    }
    ownDeadlines = deadlines
    super.init(of: parent, deadlines: deadlines, operation)
  }

  override func run(_ isolation: isolated LoopIsolation) async {
    scheduleTimeout(at: ownDeadlines.time(on: shared.clock, at: MonotonicClock.now))
    await super.run(isolation)
    timer.take()?.cancel()
  }

  /// Schedules a check of the deadline, which may have moved by then.
  private func scheduleTimeout(at time: Instant) {
    guard time < .distantFuture else { return }
    timer = runner.loop.schedule(at: time) { [self] in
      let now = MonotonicClock.now
      let due = ownDeadlines.time(on: shared.clock, at: now)
      if due > now { scheduleTimeout(at: max(due, now + GateLimits.heldReportDelay)) } else { timeOut() }
    }
  }

  /// Waits for the task to end. Cancelling the waiting task cancels this task too.
  ///
  /// - Throws: a `timeout` failure if this task's own timeout expired. Otherwise, the error that the task threw, which
  ///   may result from the cancellation of the waiting task.
  func waitWithTimeout() async throws -> Value {
    do { return try await waitPropagatingCancellation() } catch {
      throw didTimeOut ? timedOut(error) : error
    }
  }

  /// Cancels the task because its timeout has expired. A task that is only cleaning up is not cancelled, because its
  /// outcome is already decided.
  private func timeOut() {
    guard cancellation == nil, !hasBodyEnded else { return }
    didTimeOut = true
    cancel(.timeout)
  }

  private func timedOut(_ error: any Error) -> any Error {
    // Prefer the operation's own timeout error, which may say more precisely what took so long.
    if let failure = error as? TaskFailure, failure.code == .timeout { return failure }
    return Self.timedOut(timeLimit)
  }

  static func timedOut(_ limit: Duration, mayHaveTakenEffect: Bool = true) -> TaskFailure {
    TaskFailure(
      .timeout, "the limit of \(limit.inSeconds) s expired before the function returned",
      mayHaveTakenEffect: mayHaveTakenEffect)
  }
}
