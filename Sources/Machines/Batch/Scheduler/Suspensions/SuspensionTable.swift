import Clockwork

/// The suspensions in force. It makes no decisions: `Suspender` writes it, and placement reads it.
struct SuspensionTable: Sendable {
  private struct Entry: Sendable {
    var suspension: Suspension
    /// Gives the entries a reproducible order.
    let number: Int
  }

  /// None is empty.
  private var groups: [SuspensionScope: [NodeID: Entry]] = [:]
  /// For each scope, the number of the latest suspension since whose start a peer has succeeded.
  private var witnessed: [SuspensionScope: Int] = [:]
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

  func count(for scope: SuspensionScope) -> Int { groups[scope]?.count ?? 0 }

  /// The oldest first.
  func all(where isWanted: (Suspension) -> Bool) -> [Suspension] {
    Self.sorted(groups.values.flatMap { $0.values.filter { isWanted($0.suspension) } })
  }

  /// The oldest first.
  func all(for scope: SuspensionScope) -> [Suspension] { groups[scope].map { Self.sorted($0.values) } ?? [] }

  /// Whether the node may be named.
  func isProven(_ suspension: Suspension) -> Bool { suspension.hasFailedProbe && hasPeerSuccess(since: suspension) }

  func hasPeerSuccess(since suspension: Suspension) -> Bool {
    guard let entry = groups[suspension.scope]?[suspension.node] else { return false }
    return entry.number <= witnessed[suspension.scope] ?? 0
  }

  mutating func insert(_ suspension: Suspension) {
    lastNumber += 1
    groups[suspension.scope, default: [:]][suspension.node] = Entry(suspension: suspension, number: lastNumber)
    if suspension.scope.batch != nil { declines += 1 }
  }

  mutating func update(_ node: NodeID, for scope: SuspensionScope, _ change: (inout Suspension) -> Void) {
    guard var suspension = self[scope, node] else { return }
    change(&suspension)
    groups[scope]?[node]?.suspension = suspension
  }

  mutating func remove(_ node: NodeID, for scope: SuspensionScope) {
    guard groups[scope]?.removeValue(forKey: node) != nil else { return }
    if scope.batch != nil { declines -= 1 }
    if groups[scope]?.isEmpty == true { (groups[scope], witnessed[scope]) = (nil, nil) }
  }

  /// Records the success of a node that is not suspended.
  ///
  /// - Returns: the suspensions that this proves.
  mutating func recordPeerSuccess(in scope: SuspensionScope) -> [Suspension] {
    guard let group = groups[scope], case let earlier = witnessed[scope] ?? 0, earlier < lastNumber else { return [] }
    witnessed[scope] = lastNumber
    return Self.sorted(group.values.filter { $0.number > earlier && $0.suspension.hasFailedProbe })
  }

  private static func sorted(_ entries: some Sequence<Entry>) -> [Suspension] {
    entries.sorted { $0.number < $1.number }.map(\.suspension)
  }
}
