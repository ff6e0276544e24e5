internal import Clockwork
internal import Loop
internal import Messages

/// Scheduled starts: a task's `start_at` time and the `wait_until` step of a flow (a multi-step task). Neither wait
/// counts toward the attempt's timeout.
extension TaskContext {
  /// Sleeps until shortly before `time`, and delays the task's next request until exactly `time`.
  func sleepUntilShortlyBefore(_ time: Timestamp) async throws {
    let shared = run.shared
    shared.setTimeoutPaused(true)
    defer { shared.setTimeoutPaused(false) }
    shared.resumesAt = MonotonicClock.now + WallClock.now.duration(to: time)
    // Sleep in steps, because the wall clock may be adjusted in the meantime.
    while case let remaining = WallClock.now.duration(to: time) - StartTime.leadTime, remaining > .zero {
      try await sleep(min(remaining, .seconds(10)))
    }
    // The wall clock is read first and rounds down, so the computed start time is never early.
    let remaining = WallClock.now.duration(to: time)
    shared.startTime = MonotonicClock.now + remaining
  }

  /// Sleeps for the remaining time after `sleepUntilShortlyBefore`. Call this before any work other than a request,
  /// because requests wait for the start time by themselves.
  func waitForStartTime() async throws {
    let shared = run.shared
    guard let time = shared.startTime.take() else { return }
    shared.setTimeoutPaused(true)
    defer { shared.setTimeoutPaused(false) }
    try await sleep(max(.zero, time - MonotonicClock.now))
    shared.remarks.recordLateness(MonotonicClock.now - time)
  }
}
