/// The memory budget shared by all requests that add tasks, pool items or code. Each such request is buffered until it
/// is complete.
///
/// Guarded by: the loop's thread.
final class RequestMemoryBudget {
  private let maxBytes: Int
  var usedBytes = 0

  /// - Parameter memory: the coordinator's total memory budget in bytes. One request of the maximum size always fits.
  init(memory: Int) {
    maxBytes = min(CoordinatorLimits.maxBufferedAdditionBytes, max(CoordinatorLimits.maxAdditionBytes, memory / 4))
  }

  /// Whether the budget is exceeded. Requests are then rejected until enough buffered ones have finished.
  var isFull: Bool { usedBytes > maxBytes }
}
