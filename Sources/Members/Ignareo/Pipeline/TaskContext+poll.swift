internal import Clockwork
internal import Messages

extension TaskContext {
  private static let firstPause = Duration.milliseconds(2)
  static let longestPollPause = Duration.milliseconds(250)

  /// Waits for a request that another task is sending, which has a timeout of its own. It polls, because that task may
  /// be on another loop, and a sleep ends when this one is cancelled. The wait does not count toward its timeout.
  func poll<Value>(until value: () -> Value?) async throws -> Value {
    var pause = Self.firstPause
    while true {
      if let value = value() { return value }
      run.shared.noteHeld(true)
      defer { run.shared.noteHeld(false) }
      run.shared.pass?.noteHold(.backoff)
      try await sleep(pause)
      pause = min(pause * 2, Self.longestPollPause)
    }
  }
}
