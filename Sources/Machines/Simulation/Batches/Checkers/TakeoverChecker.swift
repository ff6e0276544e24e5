import Batch
import Clockwork
import Messages

/// Checks that a restarted coordinator takes over the attempts that nodes are still running, instead of ending their
/// tasks with status `unknown`. This must hold even if the coordinator restarts under another name.
///
/// A life is a number that identifies one coordinator process, from its start to its exit.
struct TakeoverChecker {
  /// The first three violations. Later ones are dropped.
  private(set) var failures: [Finding] = []
  /// By life, the tasks that the process has sent or taken over. They are not checked, because the process has followed
  /// their attempts itself.
  private var ownTasks: [Int: Set<BatchTask>] = [:]

  /// Records that a coordinator process has sent a shard or taken it over.
  mutating func recordOwnership(_ shard: Shard, of batch: Int, during life: Int) {
    for entry in shard.entries { ownTasks[life, default: []].insert(BatchTask(batch: batch, index: Int(entry.index))) }
  }

  /// Checks the final status of a task.
  ///
  /// - Parameter isStillRunning: whether the node of the task's last attempt is reachable, and has been running that
  ///   attempt since before the coordinator process started.
  mutating func ended(_ end: TaskEnd, of batch: Int, during life: Int, isStillRunning: Bool, at now: Instant) {
    guard isStillRunning, end.status == .unknown, failures.count < 3,
      ownTasks[life]?.contains(BatchTask(batch: batch, index: end.index)) != true
    else { return }
    failures.append(
      Finding(
        checker: "takeovers",
        text: "task \(end.index) of batch \(batch) is unknown at \(now.text), while \(end.node ?? "a node") runs it"))
  }
}
