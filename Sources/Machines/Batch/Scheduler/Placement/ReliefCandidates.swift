/// The homes that may need relief and the nodes that may give it, so that relief does not visit every node.
///
/// Both sets may contain too much, and are pruned when they are read. They miss nothing, because a node is touched
/// whenever it gains credit or its queues gain a lane.
struct ReliefCandidates: Sendable {
  private var homes = NodeSet()
  private var helpers = NodeSet()

  /// Whether the node cannot take a full shard now.
  static func isBottleneck(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    !ledger.nodes[node].isOpen(at: ledger.now) || ledger.nodes[node].isSaturated
  }

  mutating func addHelpers(_ touched: NodeSet) { helpers.formUnion(touched) }

  /// For a node that was served and still has queued lanes.
  mutating func addHome(_ node: NodeID) { homes.insert(node) }

  /// The nodes that are no bottleneck.
  mutating func allHelpers(_ ledger: borrowing Ledger) -> [NodeID] {
    helpers.members(in: ledger.nodes).filter { node in
      let isHelper = !Self.isBottleneck(node, ledger)
      if !isHelper { helpers.remove(node) }
      return isHelper
    }
  }

  /// The first home after this one that is a bottleneck and has queued lanes.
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
