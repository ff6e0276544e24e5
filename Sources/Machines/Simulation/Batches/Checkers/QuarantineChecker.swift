import Batch
import Clockwork

/// A task that takes its nodes down does not go on doing so: a few, and no more. Counted for each coordinator by
/// itself: how much of it the next one knows depends on what was durable when the last one died.
struct QuarantineChecker {
  private struct Attempt: Hashable {
    let task: BatchTask
    let life: Int
  }

  /// Three; one more where other suspicious tasks run beside it, and its copies as a straggler.
  private static let mostInARow = 5
  /// A crash that comes later than this looks more like a replaced node.
  private static let atOnce = Duration.seconds(2)
  /// Six, those extra two, and one for each halving of the hundred tasks that may share a node.
  private static let most = 15

  private(set) var failures: [Finding] = []
  private var nodes: [Attempt: (all: Int, atOnce: Int)] = [:]
  var greatest: Int { nodes.values.map(\.all).max() ?? 0 }

  mutating func tookDown(_ run: VirtualRun, during life: Int, at now: Instant) {
    let task = Attempt(task: BatchTask(batch: run.batch, index: run.index), life: life)
    let isAtOnce = now - (run.beganAt ?? now) < Self.atOnce
    var count = nodes[task] ?? (0, 0)
    count = (count.all + 1, isAtOnce ? count.atOnce + 1 : 0)
    nodes[task] = count
    guard count.all == Self.most + 1 || count.atOnce == Self.mostInARow + 1 else { return }
    failures.append(
      Finding(
        checker: "quarantine",
        text: "task \(run.index) of batch \(run.batch) has taken \(count.all) nodes down by \(now.text)"))
  }
}
