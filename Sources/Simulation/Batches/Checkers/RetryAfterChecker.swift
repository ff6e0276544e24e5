import Batch
import Clockwork
import Messages

/// Nothing of a key is sent while its target wants to be left alone, by the coordinator that heard it or by one that
/// has it on its disk. Times are those of that coordinator's clock.
struct RetryAfterChecker {
  private(set) var failures: [Finding] = []
  /// By the coordinator's life.
  private var ends: [Int: [TaskKey: Instant]] = [:]

  mutating func asked(_ key: TaskKey, until: Instant, during life: Int) {
    ends[life, default: [:]][key] = max(until, ends[life]?[key] ?? until)
  }

  mutating func sent(_ shard: Shard, of batch: VirtualBatch, at now: Instant, during life: Int) {
    guard let ends = ends[life] else { return }
    for entry in shard.entries where failures.count < 3 {
      guard let key = batch.tasks[Int(entry.index)].key, let end = ends[TaskKey(key.utf8)], now < end else { continue }
      let text =
        "task \(entry.index) of batch \(batch.number) goes out at \(now.text), and \(key) rests until \(end.text)"
      failures.append(Finding(checker: "retry-after", text: text))
    }
  }
}
