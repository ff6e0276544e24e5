import Batch
import Clockwork
import Messages

/// What a node gave back before it had begun it runs elsewhere: a task is `unknown` only where one began it, or where
/// nobody could say any more whether one had.
struct LossChecker {
  private(set) var failures: [Finding] = []
  /// Tasks that nodes began, and those of exchanges that were lost.
  private var excused: Set<BatchTask> = []
  /// Batches that a coordinator took over: it knows only what its journal says.
  private var inherited: Set<Int> = []

  mutating func began(_ index: Int, of batch: Int) { excused.insert(BatchTask(batch: batch, index: index)) }

  mutating func lost(_ shard: Shard, of batch: Int) {
    for entry in shard.entries { began(Int(entry.index), of: batch) }
  }

  mutating func inherited(_ batch: Int) { inherited.insert(batch) }

  mutating func ended(_ end: TaskEnd, of batch: Int, at now: Instant) {
    // Its deadline was over before anybody could say.
    if case .failure(.deadline, _) = end.detail { return }
    guard end.status == .unknown, !inherited.contains(batch), failures.count < 3,
      !excused.contains(BatchTask(batch: batch, index: end.index))
    else { return }
    failures.append(
      Finding(
        checker: "losses",
        text: "task \(end.index) of batch \(batch) is unknown at \(now.text), and no node had begun it"))
  }
}
