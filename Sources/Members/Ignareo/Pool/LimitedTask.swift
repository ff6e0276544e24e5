internal import Clockwork
internal import Loop

/// A child task with its own timeout. The deadline of the parent task still applies.
///
/// Guarded by: the thread of the task's event loop.
final class LimitedTask<Value: Sendable>: SpawnedTask<Value>, @unchecked Sendable {
  private let timeLimit: Duration
  /// Nil if the parent's deadline is not later, because the parent's timeout then cancels this task.
  private let ownDeadline: Instant?
  /// Whether this task's own timeout cancelled it, as opposed to the timeout of an ancestor.
  private var didTimeOut = false

  init(of parent: TaskRun, timeLimit: Duration, _ operation: @escaping Operation) {
    self.timeLimit = timeLimit
    let deadline = MonotonicClock.now + timeLimit
    ownDeadline = deadline < parent.deadline ? deadline : nil
    super.init(of: parent, deadline: deadline, operation)
  }

  override func run(_ isolation: isolated LoopIsolation) async {
    let timer = ownDeadline.map { runner.loop.schedule(at: $0) { [self] in timeOut() } }
    await super.run(isolation)
    timer?.cancel()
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
