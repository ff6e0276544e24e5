import Batch
import Clockwork
import Messages

/// Checks that a task ends with the status `unknown` only if a node started it, or if the coordinator cannot know
/// whether a node did. A task that a node returned unstarted must run elsewhere.
struct LossChecker {
  private(set) var failures: [Finding] = []
  /// Tasks that may end as `unknown`, because a node started them or their shard's request was lost.
  private var excused: Set<BatchTask> = []
  /// Batches recovered after a restart. They are exempt, because the coordinator knows only what its journal recorded.
  private var inherited: Set<Int> = []

  mutating func began(_ index: Int, of batch: Int) { excused.insert(BatchTask(batch: batch, index: index)) }

  mutating func lost(_ shard: Shard, of batch: Int) {
    for entry in shard.entries { began(Int(entry.index), of: batch) }
  }

  mutating func inherited(_ batch: Int) { inherited.insert(batch) }

  mutating func ended(_ result: TaskEnd, of batch: Int, at now: Instant) {
    // The deadline expired before the coordinator could learn whether the task had started.
    if case .failure(.deadline, _) = result.detail { return }
    guard result.status == .unknown, !inherited.contains(batch), failures.count < 3,
      !excused.contains(BatchTask(batch: batch, index: result.index))
    else { return }
    failures.append(
      Finding(
        checker: "losses",
        text: "task \(result.index) of batch \(batch) is unknown at \(now.text), and no node had begun it"))
  }
}
