internal import Loop

/// The tasks for which a worker process has been sent a cancel message but has not yet sent a final response.
///
/// Guarded by: the thread of the worker pool's loop.
struct PendingCancels {
  /// The grace period timer of each cancelled task, by ID.
  private var timers: [Int: LoopTimer] = [:]
  /// Tasks that the node has abandoned: it has already reported them as stopped, but they still run in the process and
  /// count toward its limit on concurrent tasks.
  private var abandoned: Set<Int> = []

  var abandonedCount: Int { abandoned.count }
  /// Whether an abandoned task is still running after its grace period.
  var hasOverdue: Bool { !abandoned.isEmpty && abandoned.contains { timers[$0]?.isPending != true } }

  mutating func add(_ id: Int, timer: LoopTimer) { timers[id] = timer }

  mutating func abandon(_ id: Int) { abandoned.insert(id) }

  /// Call this when the process has sent the task's final response.
  ///
  /// - Returns: whether the task was abandoned.
  mutating func remove(_ id: Int) -> Bool {
    guard !timers.isEmpty, let timer = timers.removeValue(forKey: id) else { return false }
    timer.cancel()
    return abandoned.remove(id) != nil
  }

  mutating func removeAll() {
    for timer in timers.values { timer.cancel() }
    self = PendingCancels()
  }
}
