import Clockwork

/// Divides a batch's ready tasks among the nodes for one round of dispatch, as evenly as their capacities allow.
///
/// This stops a node that has free capacity a moment before the others from taking all the tasks. The remaining tasks
/// wait for the other nodes, but no longer than `SchedulerLimits.linger`. Free capacity is shared out first, so that no
/// task waits for a busy node while another could start it.
struct BatchShares: Sendable {
  /// The two parts of a node's capacity.
  struct Capacity {
    /// How many tasks would start at once.
    let free: Int
    let busy: Int
  }

  /// The task type that the capacities are for.
  let type: TypeID
  /// Whether the tasks use up all free capacity. Each node then gets its free part, and only the rest is divided.
  private let fillsFreeCapacity: Bool
  /// The number of divided tasks for each node that has at least this capacity. Nil if there are enough tasks to fill
  /// all nodes.
  private var equalShare: Int?
  /// How many more nodes get one extra task, to distribute the remainder of the division.
  private var extra = 0
  /// The unused part of each node's share.
  private var remainingShares: [NodeID: Int] = [:]

  init(ready: Int, of type: TypeID, capacities: [Capacity]) {
    let free = capacities.reduce(0) { $0 + $1.free }
    self.type = type
    fillsFreeCapacity = free <= ready
    if fillsFreeCapacity {
      divide(ready - free, among: capacities.map(\.busy))
    } else {
      divide(ready, among: capacities.map(\.free))
    }
  }

  /// Uses water-filling: small nodes are filled to capacity, and the other nodes share the remaining tasks equally.
  private mutating func divide(_ tasks: Int, among capacities: [Int]) {
    guard capacities.reduce(0, +) > tasks, let minCapacity = capacities.min() else { return }
    var remainingTasks = tasks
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
  mutating func share(of node: NodeID, capacity: Capacity) -> Int? {
    guard let equalShare else { return nil }
    if let remaining = remainingShares[node] { return remaining }
    let (base, limit) = fillsFreeCapacity ? (capacity.free, capacity.busy) : (0, capacity.free)
    var share = base + min(equalShare, limit)
    if limit > equalShare, extra > 0 {
      share += 1
      extra -= 1
    }
    // A node that was given the remainder may fail to take it, so every node with free capacity may take one task.
    if capacity.free > 0 { share = max(1, share) }
    remainingShares[node] = share
    return share
  }

  mutating func spend(_ tasks: Int, by node: NodeID) {
    if let share = remainingShares[node] { remainingShares[node] = max(0, share - tasks) }
  }
}
