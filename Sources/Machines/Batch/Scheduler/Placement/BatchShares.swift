import Clockwork

/// Divides a batch's ready tasks among the nodes for one round of dispatch, as evenly as their capacities allow.
///
/// This stops a node that has free capacity a moment before the others from taking all the tasks. The remaining tasks
/// wait for the other nodes, but no longer than `SchedulerLimits.linger`.
struct BatchShares: Sendable {
  /// The number of tasks for each node that has at least this capacity. Nil if there are enough tasks to fill all
  /// nodes.
  private var equalShare: Int?
  /// How many more nodes get one extra task, to distribute the remainder of the division.
  private var extra = 0
  /// The unused part of each node's share.
  private var remainingShares: [NodeID: Int] = [:]

  /// Uses water-filling: small nodes are filled to capacity, and the other nodes share the remaining tasks equally.
  init(ready: Int, capacities: [Int]) {
    guard capacities.reduce(0, +) > ready, let minCapacity = capacities.min() else { return }
    var remainingTasks = ready
    var nodeCount = capacities.count
    if minCapacity * nodeCount < remainingTasks {
      for capacity in capacities.sorted() {
        guard capacity * nodeCount <= remainingTasks else { break }
        remainingTasks -= capacity
        nodeCount -= 1
      }
    }
    equalShare = remainingTasks / max(1, nodeCount)
    extra = remainingTasks % max(1, nodeCount)
  }

  func isExhausted(by node: NodeID) -> Bool { remainingShares[node] == 0 }

  /// Returns how many more tasks the node may get in this round, or nil if there is no limit.
  mutating func share(of node: NodeID, capacity: Int) -> Int? {
    guard var share = equalShare else { return nil }
    if let remaining = remainingShares[node] { return remaining }
    if capacity > share, extra > 0 {
      share = share + 1
      extra = extra - 1
    }
    // Record at least 1, because 0 would mark the node as exhausted before it got any task.
    remainingShares[node] = max(1, share)
    return share
  }

  mutating func spend(_ tasks: Int, by node: NodeID) {
    if let share = remainingShares[node] { remainingShares[node] = max(0, share - tasks) }
  }
}
