internal import Clockwork
internal import Loop
internal import Messages

/// The interface through which a running task makes HTTP requests, starts child tasks, sleeps and logs.
///
/// Each task's function receives its own context, which you can use from any task or actor. A call from another thread
/// is forwarded to the task's event loop. To run work concurrently, prefer `spawn(_:)` to an unstructured `Task`, which
/// the attempt neither cancels nor waits for.
///
/// ```swift
/// context.log("attempt \(context.attempt), \(context.timeLeft) left")
/// try await context.sleep(.milliseconds(100))
/// let response = try await context.session().get(url).checked()
/// context.log("received \(response.body.count) bytes")
/// ```
public struct TaskContext: Sendable {
  /// The execution of the attempt or child task to which this context belongs.
  let run: TaskRun

  init(_ run: TaskRun) { self.run = run }

  /// The object that runs the tasks of this context's event loop.
  var runner: LoopRunner { run.runner }
  /// The reason why the task was cancelled, or nil if it has not been cancelled.
  var cancellation: TaskRun.Cancellation? { run.cancellation }

  /// The number of the current attempt, starting at 1. A child task has the same number as its parent.
  public var attempt: Int { run.shared.attempt }

  /// The time until the task's deadline, or zero if the deadline has passed.
  ///
  /// The deadline is the earliest of the attempt's timeout and the timeouts of all enclosing `withTimeout(_:_:)` calls.
  /// Without any timeout, as in `TaskContext.run`, the value is effectively infinite.
  public var timeLeft: Duration { max(.zero, run.deadline - MonotonicClock.now) }

  /// Suspends the task for the given duration, without blocking the event loop.
  ///
  /// Prefer this method to `Task.sleep`, because it uses the event loop's own timer.
  ///
  /// - Throws: `CancellationError` as soon as the calling task is cancelled or times out.
  public func sleep(_ duration: Duration) async throws { try await run.sleep(duration) }

  /// Creates an HTTP session that starts without cookies.
  ///
  /// Each call returns a new session. All sessions on an event loop share its keep-alive connections.
  ///
  /// - Parameter options: The defaults for the session's requests.
  public func session(_ options: Session.Options = Session.Options()) -> Session { Session(run.shared, options) }

  /// Records that the attempt may have a side effect that the node cannot see, such as a payment through another
  /// library. Call this before the effect starts.
  ///
  /// Any failure of the attempt is then reported as possibly having taken effect, so a task that is not repeatable is
  /// not retried. The node does this before it starts the function of such a task.
  public func noteEffect() { run.shared.noteEffect() }

  /// Writes a message at the `info` level to the node's log, on standard error. Any of the batch's secrets that the
  /// task received are redacted.
  public func log(_ message: String) {
    let masks = runner.attemptLock.withLock { _ in run.shared.masks }
    runner.log.info("task_says", ["message": masks.reduce(message) { $1.text($0) }])
  }
}
