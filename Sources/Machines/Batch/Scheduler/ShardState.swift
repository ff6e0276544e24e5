import Clockwork

/// The tasks of one batch that one node has, in one exchange.
struct ShardState: Sendable {
  /// Stale once no task remains, because the batch may have ended.
  let batch: BatchID
  let node: NodeID
  /// Whether the node enforces limits and acknowledges shards.
  let hasGate: Bool
  /// The process that it was sent to, if that had reported itself.
  let process: ProcessTag?
  /// Whether gossip declared its node dead while it was there.
  private(set) var isStranded = false
  /// When it was transmitted, or adopted from an earlier coordinator.
  private(set) var sentAt: Instant
  /// When an earlier coordinator sent it; nil for our own.
  private(set) var adoptedFrom: Instant?
  /// Whether the node may have it.
  private(set) var isTransmitted = false
  /// Whether it tests an ejected or suspended node.
  private(set) var isProbe = false
  private(set) var entries: [Shard.Entry] = []
  /// Entries that have not ended.
  private(set) var remaining = 0
  /// Those of them that are not known to have started.
  private(set) var unstarted = 0
  /// The node's unacknowledged tasks right after this was sent; nil once it is acknowledged.
  private(set) var windowUse: Int?
  /// Tasks that the node was asked to hand back, until it does or reports them as started.
  private var recalled: Set<Int> = []
  /// By index, when the tasks started that their node had held for a while.
  private var delayedStarts: [Int: Instant] = [:]
  private var latestDelayedStart = Instant.zero

  init(batch: BatchID, node: NodeID, hasGate: Bool, process: ProcessTag? = nil, at now: Instant) {
    (self.batch, self.node, self.hasGate, self.process, sentAt) = (batch, node, hasGate, process, now)
  }

  var isAcknowledged: Bool { windowUse == nil }
  /// The moment from which its node counts the times in its results.
  var origin: Instant { adoptedFrom ?? sentAt }

  /// When the last task started, of those that have.
  var latestStart: Instant { max(sentAt, latestDelayedStart) }

  /// For a task that has started.
  func start(of index: Int) -> Instant { delayedStarts[index] ?? sentAt }

  mutating func started(_ index: Int, at now: Instant) {
    endRecall(of: index)
    if now - sentAt > SchedulerLimits.promptStart { (delayedStarts[index], latestDelayedStart) = (now, now) }
  }

  mutating func fill(_ entries: [Shard.Entry], windowUse: Int) {
    (self.entries, remaining, self.windowUse) = (entries, entries.count, windowUse)
  }

  mutating func adopt(sentAt: Instant) { (adoptedFrom, isTransmitted) = (sentAt, true) }

  /// The time for reading its tasks and committing their intent says nothing about the node.
  mutating func transmitted(at now: Instant) { (sentAt, isTransmitted) = (now, true) }

  mutating func markAsProbe() { isProbe = true }

  mutating func strand() { isStranded = true }

  mutating func acknowledge() { windowUse = nil }

  mutating func apply(_ transition: Transition) {
    if let from = transition.from, from != .started { unstarted -= transition.tasks }
    if let to = transition.to { unstarted += to == .started ? 0 : transition.tasks } else { remaining -= 1 }
  }

  func isRecalled(_ index: Int) -> Bool { recalled.contains(index) }

  mutating func recall(_ indexes: [Int]) { recalled.formUnion(indexes) }

  /// - Returns: whether the task had been recalled.
  @discardableResult
  mutating func endRecall(of index: Int) -> Bool { !recalled.isEmpty && recalled.remove(index) != nil }
}

typealias ShardTable = SlotTable<ShardID, ShardState>

extension ShardTable {
  /// The batch's shards with tasks that have not ended, the oldest first.
  func running(of batch: BatchID) -> [ShardID] {
    ids.filter { self[$0].batch == batch && self[$0].remaining > 0 }
      .sorted { (self[$0].sentAt, $0.slot) < (self[$1].sentAt, $1.slot) }
  }
}
