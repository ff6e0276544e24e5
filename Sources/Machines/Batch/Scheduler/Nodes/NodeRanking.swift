import Messages

/// The nodes that can run a task type, ranked for a key by rendezvous hashing.
struct NodeRanking: Sendable {
  /// In the order of their appearance.
  private(set) var nodes: [NodeID] = []
  /// Apart from the nodes' states, so that ranking a thousand nodes reads only 8 KiB.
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

  /// - Parameter isWanted: asked only about nodes that outrank the best one so far.
  @inline(__always)
  func highest(for key: TaskKey, where isWanted: (NodeID) -> Bool) -> NodeID? {
    var best: NodeID?
    var (end, least) = (seeds.count, UInt64.zero)
    while let (offset, rank) = lastRanking(atLeast: least, for: key, before: end) {
      if isWanted(nodes[offset]) { (best, least) = (nodes[offset], rank) }
      end = offset
    }
    return best
  }

  /// The inner loop, which must not share its registers with the caller's predicate.
  @inline(never)
  private func lastRanking(atLeast least: UInt64, for key: TaskKey, before end: Int) -> (offset: Int, rank: UInt64)? {
    seeds.withUnsafeBufferPointer { seeds in
      var offset = end &- 1
      while offset >= 0 {
        let rank = key.score(ofNodeWithSeed: seeds[offset])
        if rank >= least { return (offset, rank) }
        offset &-= 1
      }
      return nil
    }
  }
}
