internal import Clockwork
internal import Messages

extension TaskContext {
  private static let firstPause = Duration.milliseconds(2)
  static let longestPollPause = Duration.milliseconds(250)

  /// Calls `value` with exponential backoff until it returns a result. The wait does not count toward the attempt's
  /// timeout.
  ///
  /// Use this to wait for a request that another task is sending, which has its own timeout. Polling works when that
  /// task is on another event loop, and the sleep ends promptly if the current task is cancelled.
  func poll<Value>(until value: () -> Value?) async throws -> Value {
    var pause = Self.firstPause
    while true {
      if let value = value() { return value }
      run.shared.setTimeoutPaused(true)
      defer { run.shared.setTimeoutPaused(false) }
      // Records why the task is waiting, for the progress reports to its coordinator.
      run.shared.pass?.noteHold(.backoff)
      try await sleep(pause)
      pause = min(pause * 2, Self.longestPollPause)
    }
  }
}
