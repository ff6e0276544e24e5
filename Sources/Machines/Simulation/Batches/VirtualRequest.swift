import Batch
import Clockwork

/// A simulated HTTP request from a coordinator to a node for one shard, with its streamed response.
struct VirtualRequest {
  enum Kind {
    case post(Shard)
    /// Reconnects to a shard that the node already has, skipping the first `after` results.
    case attach(after: Int)
  }

  let kind: Kind
  /// The number of the coordinator process that sends the request.
  let life: Int
  let shard: ShardID
  /// The ID by which the node knows the shard.
  let wireID: UUIDv7
  let node: Int
  /// The number of the node's process at the time of connecting.
  let nodeLife: Int
  /// Whether the coordinator is still waiting for the response.
  var isOpen = true
  /// Whether a network partition is holding the request up.
  var isStalled = false
  /// Whether the request is no longer in transit, because it has reached its node or failed to connect.
  var hasArrived = false
  /// The messages that the node has sent on the response stream, in order.
  var messages: [ShardEvent] = []
  /// How many of those messages the coordinator has received.
  var receivedCount = 0
  /// When the latest message arrives. Later messages must not arrive earlier, because a stream preserves order.
  var latestArrival = Instant.zero

  init(_ kind: Kind, life: Int, shard: ShardID, wireID: UUIDv7, node: Int, nodeLife: Int) {
    self.kind = kind
    self.life = life
    self.shard = shard
    self.wireID = wireID
    self.node = node
    self.nodeLife = nodeLife
  }
}
