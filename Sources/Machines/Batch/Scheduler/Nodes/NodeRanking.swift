import Messages

/// The nodes that can run a task type, ranked by rendezvous hashing of a task's key (a host or custom name), so that
/// tasks with the same key prefer the same node.
struct NodeRanking: Sendable {
  /// The nodes, in the order in which they were added.
  private(set) var nodes: [NodeID] = []
  /// The hash seed of each element of `nodes`. The seeds are stored separately from the other node state, so that
  /// ranking a thousand nodes reads only 8 KiB.
  private var seeds: [UInt64] = []

  mutating func append(_ node: NodeID, seed: UInt64) {
    nodes.append(node)
    seeds.append(seed)
  }

  mutating func remove(_ node: NodeID) {
    guard let offset = nodes.firstIndex(of: node) else { return }
    nodes.remove(at: offset)
    seeds.remove(at: offset)
  }

  /// Returns the highest-ranked node that satisfies `isWanted`.
  ///
  /// - Parameter isWanted: called only for nodes that outrank the best match so far.
  @inline(__always)
  func highest(for key: TaskKey, where isWanted: (NodeID) -> Bool) -> NodeID? {
    var best: NodeID?
    var end = seeds.count
    var minRank = UInt64.zero
    while let (offset, rank) = lastRanking(atLeast: minRank, for: key, before: end) {
      if isWanted(nodes[offset]) {
        best = nodes[offset]
        minRank = rank
      }
      end = offset
    }
    return best
  }

  /// Returns the last node before offset `end` whose rank is at least `minRank`. This inner loop is never inlined, so
  /// that it does not compete for registers with the caller's predicate.
  @inline(never)
  private func lastRanking(atLeast minRank: UInt64, for key: TaskKey, before end: Int) -> (offset: Int, rank: UInt64)? {
    seeds.withUnsafeBufferPointer { seeds in
      var offset = end &- 1
      while offset >= 0 {
        let rank = key.score(ofNodeWithSeed: seeds[offset])
        if rank >= minRank { return (offset, rank) }
        offset &-= 1
      }
      return nil
    }
  }
}
