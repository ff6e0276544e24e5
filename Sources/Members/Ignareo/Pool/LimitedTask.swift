internal import Clockwork
internal import Loop

/// A child task with its own timeout. The deadline of the parent task still applies.
///
/// Guarded by: the thread of the task's event loop.
final class LimitedTask<Value: Sendable>: SpawnedTask<Value>, @unchecked Sendable {
  private let timeLimit: Duration
  private let ownDeadline: Instant
  /// Whether this task's own timeout cancelled it, as opposed to the timeout of an ancestor.
  private var didTimeOut = false

  init(of parent: TaskRun, timeLimit: Duration, _ operation: @escaping Operation) {
    self.timeLimit = timeLimit
    ownDeadline = MonotonicClock.now + timeLimit
    super.init(of: parent, operation)
  }

  override var deadline: Instant { min(super.deadline, ownDeadline) }

  /// Waits for the task to end, and cancels the task if its timeout expires first.
  ///
  /// - Throws: a `timeout` failure if this task's own timeout expired. Otherwise, the error that the task threw, which
  ///   may result from the cancellation of the waiting task.
  func waitWithTimeout() async throws -> Value {
    // If the parent's deadline is earlier or equal, no timer is needed, because the parent's timeout fires instead.
    let timer = ownDeadline < super.deadline ? runner.loop.schedule(at: ownDeadline) { [self] in timeOut() } : nil
    defer { timer?.cancel() }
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
