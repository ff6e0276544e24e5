import Clockwork
import Messages

/// Keeps tasks off nodes with a known problem, unless no better node can run them. Each node gets a `Rank` by its worst
/// problem, and only nodes with the best available rank are permitted.
///
/// One such problem is a failed request to the tasks' host. The scheduler then "moves" the host, which means that it
/// routes the host's tasks to another node for a while.
struct NodePreference {
  /// How suitable a node is for the tasks, from best to worst.
  private enum Rank: Comparable {
    case preferred
    /// The tasks' host has been moved away from the node after a failure, or the node is slow or suspected to be down.
    /// Waiting for such a node is better than using an ejected one.
    case fallback
    /// The tasks' download store has failed on the node. Another failure only pauses the batch, whereas an ejected node
    /// would use up the tasks' attempts.
    case failedStore
    /// The node cannot connect to hosts that other nodes can reach.
    case ejected
    /// The node keeps failing tasks of this type, possibly after they have taken effect. An ejected node is safer
    /// because it sends no requests.
    case suspended
    /// The node cannot load the batch's uploaded program, so it cannot even start the tasks.
    case declined
  }

  private let type: TypeID
  private let batch: BatchID
  private let target: TaskTarget
  /// The node that the tasks' host has been moved away from.
  private let avoidedNode: NodeID?
  /// Until this time, each node sends the host only one request at a time, because the host was moved during an outage.
  let trialEnd: Instant?
  /// Whether the outcome of these tasks would show that a node has recovered.
  let canProbe: Bool
  /// The best rank among the nodes that can run the tasks. Nil if there is no such node, or if no node needs avoiding.
  private var bestRank: Rank?

  /// Omit `target` and `host` to get the preference for tasks of the type that may run on any node.
  ///
  /// - Parameter batch: pass `.none` to ignore whether nodes can load a batch's program.
  init(
    _ type: TypeID, of batch: BatchID, target: TaskTarget = .none, host: HostAddress? = nil, _ ledger: borrowing Ledger
  ) {
    let move = host.flatMap { ledger.outliers.move(of: $0, at: ledger.now) }
    self.type = type
    self.batch = batch
    self.target = target
    // An ejected node needs no extra penalty, because it already ranks below `fallback`.
    avoidedNode = move.flatMap { ledger.outliers.isEjected($0.avoided) ? nil : $0.avoided }
    trialEnd = move?.trialEnd(at: ledger.now)
    canProbe = host != nil || ledger.nodes[type].isFlow
    let mayLackStore = !ledger.failedStores.isEmpty(at: ledger.now) && !ledger.nodes[type].stores.isEmpty
    guard move != nil || !ledger.outliers.ejections.isEmpty || !ledger.suspensions.isEmpty || mayLackStore else {
      return
    }
    for node in ledger.nodes[type].nodes {
      guard ledger.nodes[node].report.availability != .draining else { continue }
      let isOpen = ledger.nodes[node].report.availability == .open
      // A node that is not accepting new shards ranks no better than `fallback`.
      bestRank = min(bestRank ?? .declined, max(rank(node, ledger), isOpen ? .preferred : .fallback))
      if bestRank == .preferred { break }
    }
  }

  /// Whether the tasks' host has been moved away from a node that other tasks of the same type may still use.
  var hasMoved: Bool { avoidedNode != nil }

  /// Whether a node without a known defect can run the tasks. Always false if no node needs avoiding.
  var hasWorkingNode: Bool { bestRank.map { $0 <= .fallback } ?? false }

  func permits(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    guard let bestRank else { return true }
    return rank(node, ledger) <= bestRank
  }

  private func rank(_ node: NodeID, _ ledger: borrowing Ledger) -> Rank {
    if let scope = ledger.suspension(of: node, for: type, target, in: batch) {
      // Only a suspension for a program that failed to load is limited to one batch.
      return scope.batch == nil ? .suspended : .declined
    }
    if ledger.outliers.shouldWithholdTasks(from: node, canProbe: canProbe, at: ledger.now) { return .ejected }
    if ledger.hasFailedStore(for: type, on: node) { return .failedStore }
    return node == avoidedNode ? .fallback : .preferred
  }
}
