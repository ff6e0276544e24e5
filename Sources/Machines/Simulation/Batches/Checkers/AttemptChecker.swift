import Batch
import Clockwork

/// No attempt counts twice: a task that fails for good has had all the attempts that its result tells of.
struct AttemptChecker {
  private(set) var failures: [Finding] = []
  private var made: [BatchTask: Int] = [:]

  mutating func began(_ index: Int, of batch: Int) { made[BatchTask(batch: batch, index: index), default: 0] += 1 }

  /// An answer that makes no sense counts as an attempt of each task.
  mutating func garbled(_ shard: Shard, of batch: Int) {
    for entry in shard.entries { began(Int(entry.index), of: batch) }
  }

  mutating func ended(_ end: TaskEnd, of batch: Int, at now: Instant) {
    let made = made[BatchTask(batch: batch, index: end.index)] ?? 0
    guard case .error = end.detail, end.attempts > made, failures.count < 3 else { return }
    let text =
      "task \(end.index) of batch \(batch) fails at \(now.text) after \(end.attempts) attempts, and had \(made)"
    failures.append(Finding(checker: "attempts", text: text))
  }
}
