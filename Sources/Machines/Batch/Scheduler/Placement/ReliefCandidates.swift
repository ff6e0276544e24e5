/// Tracks the candidates for relief (work stealing), so that the planner need not scan every node. A home is a node
/// that tasks are queued for because of their key or host. A helper is a node with spare capacity that can take over
/// tasks from an overloaded home.
///
/// Both sets may contain stale entries, which are pruned on reading. No candidate is missed, because the planner
/// examines a node whenever the node gains capacity or its queues gain tasks.
struct ReliefCandidates: Sendable {
  private var homes = NodeSet()
  private var helpers = NodeSet()

  /// Whether the node cannot take a full shard now.
  static func isBottleneck(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    !ledger.nodes[node].isOpen(at: ledger.now) || ledger.nodes[node].isSaturated
  }

  /// Adds the nodes that the planner is examining as possible helpers.
  mutating func addHelpers(_ nodes: NodeSet) { helpers.formUnion(nodes) }

  /// Call this for a node that still has queued tasks after the planner has sent it all that it can take.
  mutating func addHome(_ node: NodeID) { homes.insert(node) }

  /// Returns the helpers that can take a full shard now, and drops the others.
  mutating func allHelpers(_ ledger: borrowing Ledger) -> [NodeID] {
    helpers.members(in: ledger.nodes).filter { node in
      let isHelper = !Self.isBottleneck(node, ledger)
      if !isHelper { helpers.remove(node) }
      return isHelper
    }
  }

  /// Returns the first home after `previous` that is a bottleneck and has queued tasks.
  mutating func stuckHome(after previous: NodeID?, in queues: borrowing RunQueues, _ ledger: borrowing Ledger)
    -> NodeID?
  {
    var previous = previous
    while let home = homes.member(after: previous, in: ledger.nodes) {
      if Self.isBottleneck(home, ledger), !queues.queues(at: home).isEmpty { return home }
      homes.remove(home)
      previous = home
    }
    return nil
  }
}
