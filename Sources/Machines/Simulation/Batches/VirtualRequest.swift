import Batch
import Clockwork

/// A coordinator's request for a shard, and what its node says on it.
struct VirtualRequest {
  enum Kind {
    case post(Shard)
    case attach(after: Int)
  }

  let kind: Kind
  /// The coordinator's that makes it.
  let life: Int
  let shard: ShardID
  let wireID: UUIDv7
  let node: Int
  /// The node's, when the connection was made.
  let nodeLife: Int
  /// The coordinator counts on it.
  var isOpen = true
  /// It lies before a node that is cut off.
  var isStalled = false
  /// It came to its node, or never will.
  var hasArrived = false
  /// In order, and how much of it was heard.
  var words: [ShardNews] = []
  var heard = 0
  /// A stream's bytes do not overtake each other.
  var latestArrival = Instant.zero

  init(_ kind: Kind, life: Int, shard: ShardID, wireID: UUIDv7, node: Int, nodeLife: Int) {
    (self.kind, self.life, self.shard, self.wireID) = (kind, life, shard, wireID)
    (self.node, self.nodeLife) = (node, nodeLife)
  }
}
