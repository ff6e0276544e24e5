/// Where lanes with a key wait: in a queue of turns at the node that is their home, or for a node that can be one.
///
/// Nodes and types are named by their slots in the scheduler.
struct Homes: Sendable {
  /// By node, then by type.
  private var queues: [Int: [Int: Int]] = [:]
  /// By type, lanes that no open node can run.
  private var homeless: [Int: [Limiter.Waiter]] = [:]

  func queue(at node: Int, for type: Int) -> Int? { queues[node]?[type] }

  /// Ascending.
  func queues(at node: Int) -> [Int] { queues[node]?.values.sorted() ?? [] }

  mutating func open(_ queue: Int, at node: Int, for type: Int) { queues[node, default: [:]][type] = queue }

  /// - Returns: the queue, if there was one.
  mutating func close(at node: Int, for type: Int) -> Int? {
    defer { if queues[node]?.isEmpty == true { queues[node] = nil } }
    return queues[node]?.removeValue(forKey: type)
  }

  mutating func addHomeless(_ lane: Limiter.Waiter, of type: Int) { homeless[type, default: []].append(lane) }

  @discardableResult
  mutating func takeHomeless(of type: Int) -> [Limiter.Waiter] { homeless.removeValue(forKey: type) ?? [] }
}
