import Batch
import Clockwork

/// Checks that a poison task (one that crashes its node) is stopped after a bounded number of crashes.
///
/// Crashes are counted per coordinator process (`life`), because what the next process knows depends on what was
/// durable when the previous one died.
struct QuarantineChecker {
  private struct TaskInLife: Hashable {
    let task: BatchTask
    let life: Int
  }

  /// The maximum consecutive immediate crashes. The scheduler gives a task up after three. One more may occur if other
  /// suspected tasks run on the same node, and another if a speculative copy of the task runs.
  private static let maxConsecutiveCrashes = 5
  /// A crash within this time of the task's start counts as immediate. A later one looks more like a node being
  /// replaced.
  private static let immediateCrashWindow = Duration.seconds(2)
  /// The maximum total crashes. The scheduler gives a task up after six crashes that are not immediate, and the same
  /// two extra ones may occur. Finding the task among the 100 that may share a node takes seven more, by halving the
  /// suspects each time.
  private static let maxCrashes = 15

  private(set) var failures: [Finding] = []
  /// Each task's total crashes, and its current streak of immediate ones.
  private var crashCounts: [TaskInLife: (all: Int, atOnce: Int)] = [:]
  var highestCrashCount: Int { crashCounts.values.map(\.all).max() ?? 0 }

  mutating func tookDown(_ run: VirtualRun, during life: Int, at now: Instant) {
    let task = TaskInLife(task: BatchTask(batch: run.batch, index: run.index), life: life)
    let isImmediate = now - (run.beganAt ?? now) < Self.immediateCrashWindow
    var count = crashCounts[task] ?? (0, 0)
    count = (count.all + 1, isImmediate ? count.atOnce + 1 : 0)
    crashCounts[task] = count
    // Report once, when a limit is first exceeded.
    guard count.all == Self.maxCrashes + 1 || count.atOnce == Self.maxConsecutiveCrashes + 1 else { return }
    failures.append(
      Finding(
        checker: "quarantine",
        text: "task \(run.index) of batch \(run.batch) has taken \(count.all) nodes down by \(now.text)"))
  }
}
