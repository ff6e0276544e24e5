import Batch
import Messages

/// For each node, the number of tasks that ended `unknown` because the node left, died or cancelled them.
struct LostTasks {
  private var counts: [String: Int] = [:]

  subscript(node: String) -> Int { counts[node] ?? 0 }

  mutating func add(_ ends: [TaskEnd]) {
    for end in ends where end.status == .unknown {
      if case .failure(.lost, _) = end.detail, let node = end.node { counts[node, default: 0] += 1 }
    }
  }

  /// Removes the nodes that are no longer cluster members, which bounds the table's size.
  mutating func removeAll(except isListed: (String) -> Bool) { counts = counts.filter { isListed($0.key) } }
}
