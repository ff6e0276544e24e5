import Clockwork

/// Checks that no new shard of a batch is sent while the batch is paused.
struct PauseChecker {
  private(set) var failures: [Finding] = []
  private var paused: Set<Int> = []

  mutating func set(_ batch: Int, _ isPaused: Bool) {
    if isPaused { paused.insert(batch) } else { paused.remove(batch) }
  }

  mutating func sent(_ batch: Int, at now: Instant) {
    guard paused.contains(batch), failures.count < 3 else { return }
    failures.append(Finding(checker: "pauses", text: "batch \(batch) is paused, and tasks of it go out at \(now.text)"))
  }
}
