import Clockwork

/// How much of a batch's shared queue each node may get in one round of planning: as even as the capacities allow, even
/// if one node has credit a moment before the others. The remainder waits for them, but no longer than `linger`.
struct BatchShares: Sendable {
  /// The share of a node whose capacity is not less; nil if the queue fills all nodes.
  private var level: Int?
  /// How many nodes get one task more.
  private var extra = 0
  private var left: [NodeID: Int] = [:]

  /// Water-filling: small nodes are filled, and the others share the rest.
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

  /// Nil if the node may get whatever it has credit for.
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
