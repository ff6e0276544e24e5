import Batch
import Clockwork

/// total = ok + error + cancelled + unknown + running + queued, for each batch after each event, and the scheduler's
/// own books.
struct SumChecker {
  private(set) var failures: [Finding] = []
  /// Since the last recount.
  private var inputs = 0

  /// A whole recount costs as much as a hundred inputs, and more for a large batch.
  private static let recountInterval = 16
  private static let tasksPerSkippedInput = 16

  mutating func check(_ coordinator: VirtualCoordinator, at now: Instant) {
    var interval = Self.recountInterval
    for id in coordinator.order {
      guard let batch = coordinator.batches[id], batch.outcome == nil, let progress = coordinator.progress(of: id)
      else { continue }
      interval = max(interval, batch.total / Self.tasksPerSkippedInput)
      let counts = progress.counts
      let sum = counts.ok + counts.error + counts.cancelled + counts.unknown + counts.running + counts.waiting
      if sum != batch.total { complain("batch \(batch.number) has \(batch.total) tasks and shows \(sum)", at: now) }
    }
    inputs += 1
    guard inputs >= interval else { return }
    inputs = 0
    if !coordinator.machine.scheduler.recountHolds() { complain("the scheduler's books do not hold", at: now) }
  }

  private mutating func complain(_ text: String, at now: Instant) {
    failures.append(Finding(checker: "sums", text: "\(text) at \(now.text)"))
  }
}
