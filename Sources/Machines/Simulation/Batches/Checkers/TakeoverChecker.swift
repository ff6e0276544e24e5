import Batch
import Clockwork
import Messages

/// A coordinator that is started again does not give up what a node says that it runs, whatever the coordinator is
/// called now.
struct TakeoverChecker {
  private(set) var failures: [Finding] = []
  /// Tasks that the present process of a coordinator has sent or taken up: what becomes of these it has heard itself.
  private var heard: [Int: Set<BatchTask>] = [:]

  mutating func took(_ shard: Shard, of batch: Int, during life: Int) {
    for entry in shard.entries { heard[life, default: []].insert(BatchTask(batch: batch, index: Int(entry.index))) }
  }

  /// - Parameter runs: whether the node of its last attempt can be reached, and has run it since before that process
  ///   began.
  mutating func ended(_ end: TaskEnd, of batch: Int, during life: Int, runs: Bool, at now: Instant) {
    guard runs, end.status == .unknown, failures.count < 3,
      heard[life]?.contains(BatchTask(batch: batch, index: end.index)) != true
    else { return }
    failures.append(
      Finding(
        checker: "takeovers",
        text: "task \(end.index) of batch \(batch) is unknown at \(now.text), while \(end.node ?? "a node") runs it"))
  }
}
