internal import Net

/// Metrics for one task type since the node started. The counters only increase, so rates can be computed from them.
/// `TaskRegistry` provides the current number of tasks in each state.
///
/// Guarded by: the event loop of the node's `TaskPool`.
final class TaskTypeCounts {
  let name: String
  var registered = 0
  var attempts = 0
  var ok = 0
  var error = 0
  var cancelled = 0
  /// The time from a task's registration to its first start. Tasks that never started are not recorded.
  @exclusivity(unchecked) private(set) var queued = DurationHistogram()
  /// The duration of each attempt, from the start of its body to its end.
  @exclusivity(unchecked) private(set) var run = DurationHistogram()

  init(name: String) { self.name = name }

  func record(queued duration: Duration) { queued.record(duration) }
  func record(run duration: Duration) { run.record(duration) }
}

/// The metrics of all task types. Each type has its own object, so a task can reference its counters directly.
///
/// Guarded by: the event loop of the node's `TaskPool`.
struct PoolCounts {
  /// Sorted by type name.
  let types: [TaskTypeCounts]
  private let byType: [ObjectIdentifier: TaskTypeCounts]
  /// The number of failed tasks, by error code.
  private(set) var errors: [TaskFailure.Code: Int] = [:]
  /// The number of shard tasks that could not start on this node and were never registered, by error code.
  private(set) var unfit: [TaskFailure.Code: Int] = [:]

  init(_ taskTypes: TaskTypes) {
    let pairs = taskTypes.sortedTypes.map { (ObjectIdentifier($0), TaskTypeCounts(name: $0.name)) }
    types = pairs.map(\.1)
    byType = Dictionary(uniqueKeysWithValues: pairs)
  }

  subscript(type: TaskType) -> TaskTypeCounts {
    guard let counts = byType[ObjectIdentifier(type)] else {
      preconditionFailure("a task of '\(type.name)', which is none of the pool's types")
    }
    return counts
  }

  mutating func record(_ outcome: TaskOutcome, of type: TaskTypeCounts) {
    switch outcome {
    case .ok: type.ok += 1
    case .error(let failure):
      type.error += 1
      errors[failure.code, default: 0] += 1
    case .cancelled: type.cancelled += 1
    }
  }

  /// Counts a shard's task that could not start on this node.
  mutating func recordInvalidTask(_ failure: TaskFailure) { unfit[failure.code, default: 0] += 1 }
}
