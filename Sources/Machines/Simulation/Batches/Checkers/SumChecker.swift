import Batch
import Clockwork

/// Checks after each input to the scheduler that total = ok + error + canceled + unknown + running + queued for every
/// batch. Periodically, it also verifies the scheduler's internal counters with a full recount.
struct SumChecker {
  private(set) var failures: [Finding] = []
  /// The number of inputs since the last recount.
  private var inputs = 0

  /// The minimum number of inputs between recounts. A full recount costs as much as a hundred inputs, and more for a
  /// large batch.
  private static let recountInterval = 16
  /// For a large batch, the interval is its number of tasks divided by this.
  private static let tasksPerSkippedInput = 16

  mutating func check(_ coordinator: VirtualCoordinator, at now: Instant) {
    var interval = Self.recountInterval
    for id in coordinator.batchIDs {
      guard let batch = coordinator.batches[id], batch.outcome == nil, let progress = coordinator.progress(of: id)
      else { continue }
      interval = max(interval, batch.total / Self.tasksPerSkippedInput)
      let counts = progress.counts
      let sum = counts.ok + counts.error + counts.cancelled + counts.unknown + counts.running + counts.waiting
      if sum != batch.total {
        reportViolation("batch \(batch.number) has \(batch.total) tasks and shows \(sum)", at: now)
      }
    }
    inputs += 1
    guard inputs >= interval else { return }
    inputs = 0
    if !coordinator.machine.scheduler.countersAreConsistent() {
      reportViolation("the scheduler's books do not hold", at: now)
    }
  }

  private mutating func reportViolation(_ text: String, at now: Instant) {
    failures.append(Finding(checker: "sums", text: "\(text) at \(now.text)"))
  }
}
