import Batch
import Clockwork

/// Checks that no attempt is counted twice: a task that ends with an error must have actually run as many attempts as
/// its result reports.
struct AttemptChecker {
  private(set) var failures: [Finding] = []
  private var attemptCounts: [BatchTask: Int] = [:]

  mutating func began(_ index: Int, of batch: Int) {
    attemptCounts[BatchTask(batch: batch, index: index), default: 0] += 1
  }

  /// A corrupted response counts as one attempt of each task in the shard.
  mutating func garbled(_ shard: Shard, of batch: Int) {
    for entry in shard.entries { began(Int(entry.index), of: batch) }
  }

  mutating func ended(_ result: TaskEnd, of batch: Int, at now: Instant) {
    let actualAttempts = attemptCounts[BatchTask(batch: batch, index: result.index)] ?? 0
    guard case .error = result.detail, result.attempts > actualAttempts, failures.count < 3 else { return }
    let text =
      "task \(result.index) of batch \(batch) fails at \(now.text) after \(result.attempts) attempts, "
      + "and had \(actualAttempts)"
    failures.append(Finding(checker: "attempts", text: text))
  }
}
