internal import Clockwork
internal import Loop
internal import Messages

/// `start_at` and `wait_until`. Neither wait counts toward the attempt's timeout.
extension TaskContext {
  /// Sleeps until shortly before the time, and holds the task's next request back until then.
  func approach(_ time: Timestamp) async throws {
    let shared = run.shared
    shared.noteHeld(true)
    defer { shared.noteHeld(false) }
    // In steps, because the wall clock may be adjusted meanwhile.
    while case let left = WallClock.now.duration(to: time) - StartTime.leadTime, left > .zero {
      try await sleep(min(left, .seconds(10)))
    }
    // The wall clock is read first and rounds down, so this is never early.
    let left = WallClock.now.duration(to: time)
    shared.startTime = MonotonicClock.now + left
  }

  /// For whatever follows `approach` and is not a request.
  func waitForStartTime() async throws {
    let shared = run.shared
    guard let time = shared.startTime.take() else { return }
    shared.noteHeld(true)
    defer { shared.noteHeld(false) }
    try await sleep(max(.zero, time - MonotonicClock.now))
    shared.remarks.recordLateness(MonotonicClock.now - time)
  }
}
