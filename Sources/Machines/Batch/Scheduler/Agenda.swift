import Clockwork
import Messages

/// Work that an input leaves for the end of `Scheduler.handle`, so that the parts need not call each other.
struct Agenda: Sendable {
  enum Event: Sendable {
    /// Nodes have come, gone, or changed what they accept. `opened`: one may now rank higher for some keys.
    case nodesChanged(opened: Bool)
    /// The batch has ended or was cancelled.
    case retired(BatchID)
    case resumed(BatchID)
    case reprioritized(BatchID)
    case limitsChanged(BatchID)
    case hasLosses(BatchID)
    case hasSuspects(BatchID)
    /// The shard went to a node that does not acknowledge.
    case awaitsSilence(ShardID)
    /// A `Retry-After` from this node has paused the key.
    case keyPaused(TaskKey, by: NodeID)
    /// The node is suspended or its store has failed, so some of its tasks now prefer other nodes.
    case demoted(NodeID)
    case lastBatchEnded(NodeConstraint, errors: Int)
  }

  /// The nodes that may be able to take a shard now.
  struct Touched: Sendable {
    var nodes = NodeSet()
    var includesAll = false
    /// Counts as all nodes if a shared run queue has lanes.
    var includesSharedQueues = false

    var isEmpty: Bool { nodes.isEmpty && !includesAll && !includesSharedQueues }
  }

  private var events: [Event] = []
  private var lanes: [LaneRef] = []
  private var touched = Touched()
  private var cancellations: [ShardID: [Int]] = [:]

  mutating func add(_ event: Event) { events.append(event) }
  mutating func route(_ lane: LaneRef) { lanes.append(lane) }
  /// The node may have more credit.
  mutating func touch(_ node: NodeID) { touched.nodes.insert(node) }
  mutating func touch(_ nodes: NodeSet) { touched.nodes.formUnion(nodes) }
  /// Any node may have something new to do.
  mutating func touchAllNodes() { touched.includesAll = true }
  /// The nodes' shares of the shared run queues may have grown.
  mutating func touchSharedQueues() { touched.includesSharedQueues = true }
  /// The shard's node is to cancel the task.
  mutating func cancel(_ index: Int, in shard: ShardID) { cancellations[shard, default: []].append(index) }

  mutating func drainEvents() -> [Event] { exchange(&events, with: []) }
  mutating func drainLanes() -> [LaneRef] { exchange(&lanes, with: []) }
  mutating func drainTouched() -> Touched { exchange(&touched, with: Touched()) }

  mutating func drainCancellations() -> [(key: ShardID, value: [Int])] {
    cancellations.isEmpty ? [] : exchange(&cancellations, with: [:]).sorted { $0.key.slot < $1.key.slot }
  }
}

enum SchedulerTimer: Sendable {
  case scheduled(BatchID, BatchSchedule.Kind)
  case cancelling(BatchID)
  case abandoning(BatchID)
  case withheld(BatchID)
  case stragglers(BatchID)
  case key(KeyID)
  case node(NodeID)
  case failedStore(String, NodeID)
  case suspendedNode(NodeID)
  case routing
  case dispatch
  case silence
  case review
}
