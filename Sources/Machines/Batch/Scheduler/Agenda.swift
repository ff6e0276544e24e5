import Clockwork
import Messages

/// Work that the scheduler's components defer until the end of `Scheduler.handle`, so that they need not call each
/// other.
///
/// - A lane is a FIFO queue of one batch's tasks that are scheduled alike.
/// - Routing puts a lane in a run queue, which is a list of lanes that one node or several nodes take tasks from.
/// - Dispatch builds shards from the run queues. It checks only the nodes that were touched (marked as worth checking).
/// - A key is a host or custom string by which tasks are rate limited and routed.
/// - A node's credit is the number of additional tasks that it can be sent.
/// - A store is a destination for downloads.
struct Agenda: Sendable {
  enum Event: Sendable {
    /// Nodes have joined, left, or changed which tasks they accept. `opened` is true if a node may have become the
    /// preferred node for some keys.
    case nodesChanged(opened: Bool)
    /// The batch has ended or was cancelled.
    case retired(BatchID)
    case resumed(BatchID)
    case reprioritized(BatchID)
    /// Some of the batch's tasks were running on a node when the node failed.
    case hasLosses(BatchID)
    /// The batch has queued tasks that are suspected of crashing nodes.
    case hasSuspects(BatchID)
    /// A `Retry-After` from this node has paused the key.
    case keyPaused(TaskKey, by: NodeID)
    /// The node should get fewer kinds of task, because it keeps failing one kind or cannot write to a store. The
    /// affected tasks prefer other nodes.
    case demoted(NodeID)
    /// The last batch that needed this task type and these node tags has ended, with `errors` failed tasks.
    case lastBatchEnded(NodeConstraint, errors: Int)
  }

  /// The nodes that may be able to take a shard now.
  struct Touched: Sendable {
    var nodes = NodeSet()
    var includesAll = false
    /// If true, all nodes are included, provided that a run queue shared by several nodes has lanes.
    var includesSharedQueues = false

    var isEmpty: Bool { nodes.isEmpty && !includesAll && !includesSharedQueues }
  }

  private var events: [Event] = []
  private var lanes: [LaneRef] = []
  private var touched = Touched()
  private var cancellations: [ShardID: [Int]] = [:]

  mutating func add(_ event: Event) { events.append(event) }
  mutating func route(_ lane: LaneRef) { lanes.append(lane) }
  /// Marks a node that may have gained credit, so that dispatch checks it.
  mutating func touch(_ node: NodeID) { touched.nodes.insert(node) }
  mutating func touch(_ nodes: NodeSet) { touched.nodes.formUnion(nodes) }
  /// Marks all nodes, because any of them may have new work.
  mutating func touchAllNodes() { touched.includesAll = true }
  /// Records that each node's share of the shared run queues may have grown.
  mutating func touchSharedQueues() { touched.includesSharedQueues = true }
  /// Queues a request for the shard's node to cancel the task.
  mutating func cancel(_ index: Int, in shard: ShardID) { cancellations[shard, default: []].append(index) }

  mutating func drainEvents() -> [Event] { exchange(&events, with: []) }
  mutating func drainLanes() -> [LaneRef] { exchange(&lanes, with: []) }
  mutating func drainTouched() -> Touched { exchange(&touched, with: Touched()) }

  mutating func drainCancellations() -> [(key: ShardID, value: [Int])] {
    cancellations.isEmpty ? [] : exchange(&cancellations, with: [:]).sorted { $0.key.slot < $1.key.slot }
  }
}

/// The timers that the scheduler sets for itself.
enum SchedulerTimer: Sendable {
  /// A task's delay, retry backoff or deadline expires.
  case scheduled(BatchID, BatchSchedule.Kind)
  /// Cancel the next slice of a cancelled batch's tasks.
  case cancelling(BatchID)
  /// Continue ending the non-repeatable tasks that another coordinator may have sent.
  case abandoning(BatchID)
  /// Resume a batch that backed off because its tasks could not be read from the journal.
  case withheld(BatchID)
  /// Look for slow tasks to duplicate on another node.
  case stragglers(BatchID)
  /// Recheck a key that was paused or rate limited.
  case key(KeyID)
  /// Recheck whether the node can be sent a shard, for example after a backoff.
  case node(NodeID)
  /// Recheck a store that the node could not write to.
  case failedStore(String, NodeID)
  /// Recheck a node that was suspended for failing one kind of task.
  case suspendedNode(NodeID)
  /// Continue routing the backlog of lanes.
  case routing
  /// Continue dispatching to the nodes that were postponed.
  case dispatch
  /// Look for tasks that have waited on a node for too long and should be moved.
  case review
}
