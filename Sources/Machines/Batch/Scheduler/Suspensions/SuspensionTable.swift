import Clockwork

/// The suspensions in force. It makes no decisions: `Suspender` and `Declines` write it, and placement
/// reads it.
struct SuspensionTable: Sendable {
  private struct Entry: Sendable {
    var suspension: Suspension
    /// Gives the entries a reproducible order.
    let number: Int
  }

  /// None is empty.
  private var groups: [SuspensionScope: [NodeID: Entry]] = [:]
  /// Programs that every node has declined.
  private var unanimous: Set<SuspensionScope> = []
  private var lastNumber = 0
  /// Suspensions of a `program`.
  private(set) var declines = 0

  var isEmpty: Bool { groups.isEmpty }

  subscript(scope: SuspensionScope, node: NodeID) -> Suspension? { groups[scope]?[node]?.suspension }

  func contains(_ node: NodeID, for scope: SuspensionScope) -> Bool { groups[scope]?.index(forKey: node) != nil }

  /// The node's suspension for the batch's part of the scope, or else for all of it.
  func narrowest(of node: NodeID, _ scope: SuspensionScope?, in batch: BatchID) -> SuspensionScope? {
    guard let scope else { return nil }
    if declines > 0, let program = scope.program(of: batch), contains(node, for: program) { return program }
    return contains(node, for: scope) ? scope : nil
  }

  func isUnanimous(_ program: SuspensionScope) -> Bool { unanimous.contains(program) }

  func count(for scope: SuspensionScope) -> Int { groups[scope]?.count ?? 0 }

  /// The oldest first.
  func all(where isWanted: (Suspension) -> Bool) -> [Suspension] {
    Self.sorted(groups.values.flatMap { $0.values.filter { isWanted($0.suspension) } })
  }

  /// The oldest first.
  func all(for scope: SuspensionScope) -> [Suspension] { groups[scope].map { Self.sorted($0.values) } ?? [] }

  mutating func insert(_ suspension: Suspension) {
    lastNumber += 1
    groups[suspension.scope, default: [:]][suspension.node] = Entry(suspension: suspension, number: lastNumber)
    if suspension.scope.batch != nil { declines += 1 }
  }

  /// Nil if the node is not suspended.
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
    if scope.batch != nil { declines -= 1 }
    unanimous.remove(scope)
    if groups[scope]?.isEmpty == true { groups[scope] = nil }
  }

  private static func sorted(_ entries: some Sequence<Entry>) -> [Suspension] {
    entries.sorted { $0.number < $1.number }.map(\.suspension)
  }
}
