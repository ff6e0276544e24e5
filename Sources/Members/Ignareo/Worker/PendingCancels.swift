internal import Loop

/// The tasks for which one process has got a cancel message and has not sent its final response.
///
/// Guarded by: the thread of the pool's loop.
struct PendingCancels {
  private var timers: [Int: LoopTimer] = [:]
  /// Tasks that already have their results, but still occupy slots of the process.
  private var abandoned: Set<Int> = []

  var abandonedCount: Int { abandoned.count }
  /// Whether a task has outlasted its timer.
  var hasOverdue: Bool { !abandoned.isEmpty && abandoned.contains { timers[$0]?.isPending != true } }

  mutating func add(_ id: Int, timer: LoopTimer) { timers[id] = timer }

  mutating func abandon(_ id: Int) { abandoned.insert(id) }

  /// The task has ended.
  ///
  /// - Returns: whether it was abandoned.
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
