import Clockwork
import Messages

/// Keeps tasks off ejected and suspended nodes, off nodes where their store has failed, and off the node that their
/// host has moved from, unless no better node can run them.
struct NodePreference {
  private enum Rank: Comparable {
    case preferred
    /// The host has moved from the node, or the node is slow or suspect. Waiting is better than an ejected node.
    case fallback
    /// Its failure pauses the batch, whereas an ejected node would use up the tasks' attempts.
    case failedStore
    case ejected
    /// It fails tasks that may have taken effect, whereas an ejected node sends nothing.
    case suspended
    /// It cannot even start them.
    case declined
  }

  private let type: TypeID
  private let batch: BatchID
  private let target: TaskTarget
  private let avoided: NodeID?
  /// Until when the host gets one request at a time on each node; see `HostMove.trialEnd`.
  let trialEnd: Instant?
  /// Whether the outcome of these tasks would show that a node has recovered.
  let canProbe: Bool
  /// The best rank among the nodes that can run the tasks; nil if there is none, or nothing to avoid.
  private var best: Rank?

  /// Without a target and a host, this is the preference of the type's shared run queue.
  ///
  /// - Parameter batch: `.none` ignores declines.
  init(
    _ type: TypeID, of batch: BatchID, target: TaskTarget = .none, host: HostAddress? = nil, needsGate: Bool = false,
    _ ledger: borrowing Ledger
  ) {
    let move = host.flatMap { ledger.outliers.move(of: $0, at: ledger.now) }
    self.type = type
    self.batch = batch
    self.target = target
    avoided = move.flatMap { ledger.outliers.isEjected($0.avoided) ? nil : $0.avoided }
    trialEnd = move?.trialEnd(at: ledger.now)
    canProbe = host != nil || ledger.nodes[type].isFlow
    let mayLackStore = !ledger.failedStores.isEmpty(at: ledger.now) && !ledger.nodes[type].stores.isEmpty
    guard move != nil || !ledger.outliers.ejections.isEmpty || !ledger.suspensions.isEmpty || mayLackStore else {
      return
    }
    for node in ledger.nodes[type].nodes {
      guard ledger.nodes[node].report.availability != .draining, !needsGate || ledger.nodes[node].report.enforcesLimits
      else { continue }
      let isOpen = ledger.nodes[node].report.availability == .open
      best = min(best ?? .declined, max(rank(node, ledger), isOpen ? .preferred : .fallback))
      if best == .preferred { break }
    }
  }

  /// Whether the host avoids a node that other tasks of its type may use.
  var hasMoved: Bool { avoided != nil }

  /// While something is to be avoided: whether a node without a known defect can run the tasks.
  var hasWorkingNode: Bool { best.map { $0 <= .fallback } ?? false }

  func permits(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    guard let best else { return true }
    return rank(node, ledger) <= best
  }

  private func rank(_ node: NodeID, _ ledger: borrowing Ledger) -> Rank {
    if let scope = ledger.suspension(of: node, for: type, target, in: batch) {
      return scope.batch == nil ? .suspended : .declined
    }
    if ledger.outliers.withholds(from: node, canProbe: canProbe, at: ledger.now) { return .ejected }
    if ledger.hasFailedStore(for: type, on: node) { return .failedStore }
    return node == avoided ? .fallback : .preferred
  }
}
