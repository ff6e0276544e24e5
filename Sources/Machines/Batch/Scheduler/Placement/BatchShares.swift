import Clockwork

/// Divides a batch's ready tasks among the nodes for one round of dispatch, as evenly as their capacities allow.
///
/// This stops a node that has free capacity a moment before the others from taking all the tasks. The remaining tasks
/// wait for the other nodes, but no longer than `SchedulerLimits.linger`.
struct BatchShares: Sendable {
  /// The number of tasks for each node that has at least this capacity. Nil if there are enough tasks to fill all
  /// nodes.
  private var level: Int?
  /// How many more nodes get one extra task, to distribute the remainder of the division.
  private var extra = 0
  /// The unused part of each node's share.
  private var left: [NodeID: Int] = [:]

  /// Uses water-filling: small nodes are filled to capacity, and the other nodes share the remaining tasks equally.
  init(ready: Int, capacities: [Int]) {
    guard capacities.reduce(0, +) > ready, let least = capacities.min() else { return }
    var (rest, number) = (ready, capacities.count)
    if least * number < rest {
      for capacity in capacities.sorted() {
        guard capacity * number <= rest else { break }
        rest -= capacity
        number -= 1
      }
    }
    (level, extra) = (rest / max(1, number), rest % max(1, number))
  }

  func isSpent(by node: NodeID) -> Bool { left[node] == 0 }

  /// Returns how many more tasks the node may get in this round, or nil if there is no limit.
  mutating func share(of node: NodeID, capacity: Int) -> Int? {
    guard var share = level else { return nil }
    if let left = left[node] { return left }
    if capacity > share, extra > 0 { (share, extra) = (share + 1, extra - 1) }
    left[node] = max(1, share)
    return share
  }

  mutating func spend(_ tasks: Int, by node: NodeID) {
    if let share = left[node] { left[node] = max(0, share - tasks) }
  }
}
