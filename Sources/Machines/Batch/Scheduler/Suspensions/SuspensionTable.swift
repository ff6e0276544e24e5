import Clockwork

/// The active suspensions. A suspension keeps one kind of task (its scope) off a node that keeps failing such tasks.
///
/// The table makes no decisions. `Suspender` and `Declines` update it, and task placement reads it.
struct SuspensionTable: Sendable {
  private struct Entry: Sendable {
    var suspension: Suspension
    /// A sequence number that gives the entries a deterministic order.
    let sequenceNumber: Int
  }

  /// The entries by scope and node. Empty inner dictionaries are removed.
  private var groups: [SuspensionScope: [NodeID: Entry]] = [:]
  /// The `program` scopes whose uploaded program every node has declined (failed to load).
  private var unanimous: Set<SuspensionScope> = []
  private var lastSequenceNumber = 0
  /// The number of suspensions with a `program` scope.
  private(set) var declineCount = 0

  var isEmpty: Bool { groups.isEmpty }

  subscript(scope: SuspensionScope, node: NodeID) -> Suspension? { groups[scope]?[node]?.suspension }

  func contains(_ node: NodeID, for scope: SuspensionScope) -> Bool { groups[scope]?.index(forKey: node) != nil }

  /// Returns the narrowest scope for which the node is suspended: the batch's `program` scope, or else `scope` itself.
  /// Returns nil if neither applies.
  func narrowest(of node: NodeID, _ scope: SuspensionScope?, in batch: BatchID) -> SuspensionScope? {
    guard let scope else { return nil }
    if declineCount > 0, let program = scope.program(of: batch), contains(node, for: program) { return program }
    return contains(node, for: scope) ? scope : nil
  }

  func isUnanimous(_ program: SuspensionScope) -> Bool { unanimous.contains(program) }

  func count(for scope: SuspensionScope) -> Int { groups[scope]?.count ?? 0 }

  /// Returns the matching suspensions, oldest first.
  func all(where isWanted: (Suspension) -> Bool) -> [Suspension] {
    Self.sorted(groups.values.flatMap { $0.values.filter { isWanted($0.suspension) } })
  }

  /// Returns the suspensions with this scope, oldest first.
  func all(for scope: SuspensionScope) -> [Suspension] { groups[scope].map { Self.sorted($0.values) } ?? [] }

  mutating func insert(_ suspension: Suspension) {
    lastSequenceNumber += 1
    groups[suspension.scope, default: [:]][suspension.node] = Entry(
      suspension: suspension, sequenceNumber: lastSequenceNumber)
    if suspension.scope.batch != nil { declineCount += 1 }
  }

  /// Applies `change` to the node's suspension and returns its result. Returns nil if the node is not suspended.
  @discardableResult
  mutating func update<Value>(_ node: NodeID, for scope: SuspensionScope, _ change: (inout Suspension) -> Value)
    -> Value?
  {
    guard var suspension = self[scope, node] else { return nil }
    defer { groups[scope]?[node]?.suspension = suspension }
    return change(&suspension)
  }

  mutating func setUnanimous(_ isUnanimous: Bool, for program: SuspensionScope) {
    if isUnanimous { unanimous.insert(program) } else { unanimous.remove(program) }
  }

  mutating func remove(_ node: NodeID, for scope: SuspensionScope) {
    guard groups[scope]?.removeValue(forKey: node) != nil else { return }
    if scope.batch != nil { declineCount -= 1 }
    unanimous.remove(scope)
    if groups[scope]?.isEmpty == true { groups[scope] = nil }
  }

  private static func sorted(_ entries: some Sequence<Entry>) -> [Suspension] {
    entries.sorted { $0.sequenceNumber < $1.sequenceNumber }.map(\.suspension)
  }
}
