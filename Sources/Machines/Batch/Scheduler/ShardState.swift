import Clockwork

/// The scheduler's record of an open shard: a group of one batch's tasks that was sent to one node in one HTTP request.
/// A shard is adopted if an earlier coordinator sent it and this coordinator reconnected to it.
struct ShardState: Sendable {
  /// This ID may be stale once `remaining` is 0, because the batch may have ended.
  let batch: BatchID
  let node: NodeID
  /// The node process that the shard was sent to; nil if the node had not reported its process ID.
  let process: ProcessTag?
  /// Whether gossip declared the node dead while the shard was open.
  private(set) var isStranded = false
  /// When the shard was transmitted or adopted.
  private(set) var sentAt: Instant
  /// When an earlier coordinator sent the shard; nil unless the shard is adopted.
  private(set) var originallySentAt: Instant?
  /// Whether the node may have received the shard.
  private(set) var isTransmitted = false
  /// Whether the shard tests if a node that was taken out of service (ejected or suspended) works again.
  private(set) var isProbe = false
  private(set) var entries: [Shard.Entry] = []
  /// The number of entries that have not ended.
  private(set) var remaining = 0
  /// The number of remaining entries that are not known to have started.
  private(set) var unstarted = 0
  /// The state of the node's send window right after this shard was sent; nil once the shard is acknowledged.
  private(set) var windowAtSend: SendWindow.Mark?
  /// The indexes of tasks that the node was asked to return. A task stays in this set until the node returns it or
  /// reports it as started.
  private var recalled: Set<Int> = []
  /// The start times, by task index, of tasks that started more than `SchedulerLimits.promptStart` after `sentAt`.
  private var delayedStarts: [Int: Instant] = [:]
  private var latestDelayedStart = Instant.zero

  init(batch: BatchID, node: NodeID, process: ProcessTag? = nil, at now: Instant) {
    self.batch = batch
    self.node = node
    self.process = process
    sentAt = now
  }

  var isAcknowledged: Bool { windowAtSend == nil }
  /// The instant that the times in the node's results are relative to.
  var timeOrigin: Instant { originallySentAt ?? sentAt }

  /// The most recent start time among the tasks that have started.
  var latestStart: Instant { max(sentAt, latestDelayedStart) }

  /// Returns when a task started. Call this only for a task that has started.
  func start(of index: Int) -> Instant { delayedStarts[index] ?? sentAt }

  mutating func started(_ index: Int, at now: Instant) {
    endRecall(of: index)
    if now - sentAt > SchedulerLimits.promptStart {
      delayedStarts[index] = now
      latestDelayedStart = now
    }
  }

  mutating func fill(_ entries: [Shard.Entry], window: SendWindow.Mark) {
    self.entries = entries
    remaining = entries.count
    windowAtSend = window
  }

  mutating func adopt(sentAt: Instant) {
    originallySentAt = sentAt
    isTransmitted = true
  }

  /// Resets `sentAt`, because the time spent on reading the tasks and journaling the send says nothing about the node's
  /// speed.
  mutating func transmitted(at now: Instant) {
    sentAt = now
    isTransmitted = true
  }

  mutating func markAsProbe() { isProbe = true }

  mutating func strand() { isStranded = true }

  mutating func acknowledge() { windowAtSend = nil }

  /// Updates the counts after tasks have entered the shard, changed their stage or left the shard.
  mutating func apply(_ transition: Transition) {
    if let from = transition.from, from != .started { unstarted -= transition.tasks }
    // Tasks leave the shard (`to` is nil) one at a time.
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
  /// Returns the batch's shards that have unfinished tasks, oldest first.
  func running(of batch: BatchID) -> [ShardID] {
    ids.filter { self[$0].batch == batch && self[$0].remaining > 0 }
      .sorted { (self[$0].sentAt, $0.slot) < (self[$1].sentAt, $1.slot) }
  }
}
