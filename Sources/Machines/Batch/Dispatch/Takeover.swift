package import Clockwork
import Messages

/// A batch that an earlier coordinator started, as recovered from the journal.
package struct RestoredBatch: Sendable {
  package let id: UUIDv7
  package let recovery: BatchRecovery
  package let acceptedAt: Instant
  /// The journal's records of nodes that went down while running the batch's tasks.
  package let losses: [NodeLossReport]

  package init(id: UUIDv7, recovery: consuming BatchRecovery, acceptedAt: Instant, losses: [NodeLossReport]) {
    self.id = id
    self.recovery = recovery
    self.acceptedAt = acceptedAt
    self.losses = losses
  }
}

/// Holds the batches that an earlier coordinator started until the nodes have reported which of their shards they still
/// have. Only then does the scheduler get the batches, so that running tasks are not sent a second time.
///
/// Each node in the cluster is asked for its shards (an inquiry). A failed inquiry is retried for as long as the node
/// may still have them. If a task that must not run twice was sent to a node that does not respond, the task waits for
/// as long as that node may run it.
package struct Takeover: Sendable {
  /// A batch that is held back, with the changes that were made to it in the meantime.
  private struct WaitingBatch: Sendable {
    let batch: RestoredBatch
    var isCancelled: Bool
    var isPaused: Bool
    var change: BatchChange
    /// The tasks that were added while the batch was held back.
    var additions: [TaskTable] = []
    /// The number of results that have finished adding their child tasks while the batch was held back.
    var settledParents = 0
    var isOpen: Bool
    /// The arrival time of the batch's oldest task that is waiting for its first attempt.
    var oldestWaiting: Instant?
  }

  /// A batch in the form in which it is passed to the scheduler.
  struct ReleasedBatch: Sendable {
    let id: UUIDv7
    let table: TaskTable
    /// Results that recovery has already determined, without the scheduler.
    let recoveredResults: [TaskEnd]
    let isCancelled: Bool
    let isPaused: Bool
    let change: BatchChange
    let additions: [TaskTable]
    let settledParents: Int
    /// Whether the batch was closed to new tasks while it was held back. The closing applies after `additions`.
    let isClosed: Bool
  }

  /// The state of the request for one node's shards. Only a response can settle what happened to a task, because a node
  /// that has not responded may still have all its shards.
  private struct Inquiry: Sendable {
    let number: Int
    /// The backoff state for retrying the inquiry after a failure.
    var outage = Outage()
    var hasResponded = false
  }

  private var waiting: [UUIDv7: WaitingBatch] = [:]
  /// The IDs of the waiting batches, in the order in which they were added.
  private var order: [UUIDv7] = []
  /// The shards that nodes have reported, by batch.
  private var retainedShards: [UUIDv7: [AdoptedShard]] = [:]
  /// The latest inquiry to each node.
  private var inquiries: [String: Inquiry] = [:]
  /// The number of the most recent inquiry to any node.
  private var lastInquiry = 0
  /// Whether the takeover is in progress, so that a newly seen node may have shards from an earlier coordinator.
  private(set) var isInProgress = false
  private(set) var beganAt: Instant?
  /// Whether the timeout for the nodes' responses has been started.
  var hasStartedTimeout = false
  /// The IDs of the shards that this process has sent or re-attached to (resumed their result streams) since the
  /// takeover began. Any other shard that a node lists came from an earlier coordinator.
  private var ownShards: Set<UUIDv7> = []
  /// The shards of an earlier coordinator that this process cannot re-attach to until their node appears, by node.
  private var shardsAwaitingNode: [String: Set<ShardID>] = [:]

  /// The number of batches that are held back.
  package var count: Int { waiting.count }

  mutating func add(_ batch: RestoredBatch) {
    order.append(batch.id)
    waiting[batch.id] = WaitingBatch(
      batch: batch, isCancelled: batch.recovery.isCancelled, isPaused: batch.recovery.isPaused,
      change: batch.recovery.change, isOpen: batch.recovery.isOpen,
      oldestWaiting: batch.recovery.table.firstQueuedArrival.map { batch.acceptedAt + .milliseconds($0) })
  }

  /// Whether the batch is still held back from the scheduler.
  package func holds(_ id: UUIDv7) -> Bool { waiting[id] != nil }

  func oldestWaiting(in id: UUIDv7) -> Instant? { waiting[id]?.isCancelled == false ? waiting[id]?.oldestWaiting : nil }

  mutating func add(_ part: TaskTable, to id: UUIDv7, at now: Instant) {
    var part = part
    part.acceptedAt = now
    if waiting[id]?.oldestWaiting == nil, part.firstQueuedArrival != nil { waiting[id]?.oldestWaiting = now }
    waiting[id]?.additions.append(part)
  }

  /// Adds to the batch's `settledParents`. Returns false if the batch is not held here.
  mutating func settleParents(_ count: Int, of id: UUIDv7) -> Bool {
    waiting[id]?.settledParents += count
    return holds(id)
  }

  /// Marks the batch as closed. Returns false if the batch is not held here.
  mutating func close(_ id: UUIDv7) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.isOpen = false
    return true
  }

  /// Marks the batch as canceled. Returns false if the batch is not held here.
  mutating func cancel(_ id: UUIDv7) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.isCancelled = true
    return true
  }

  /// Pauses or resumes the batch. Returns false if the batch is not held here.
  mutating func pause(_ id: UUIDv7, _ isPaused: Bool) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.isPaused = isPaused
    return true
  }

  /// Applies new settings to the batch. Returns false if the batch is not held here.
  mutating func change(_ id: UUIDv7, _ change: BatchChange) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.change.merge(change)
    return true
  }

  mutating func begin(at now: Instant) {
    isInProgress = true
    beganAt = now
  }

  mutating func end() {
    isInProgress = false
    ownShards = []
    inquiries = [:]
  }

  /// Records that this process has sent or re-attached to the shard.
  mutating func recordOwnShard(_ shard: UUIDv7) { if isInProgress { ownShards.insert(shard) } }

  mutating func awaitNode(_ node: String, for shard: ShardID) { shardsAwaitingNode[node, default: []].insert(shard) }

  /// - Returns: whether that was the last shard that waited for the node.
  mutating func stopAwaiting(_ node: String, for shard: ShardID) -> Bool {
    shardsAwaitingNode[node]?.remove(shard)
    guard shardsAwaitingNode[node]?.isEmpty == true else { return false }
    shardsAwaitingNode[node] = nil
    return true
  }

  /// Removes and returns the shards that were waiting for the node to appear, in ascending slot order.
  mutating func removeShards(awaiting node: String) -> [ShardID] {
    guard !shardsAwaitingNode.isEmpty else { return [] }
    return shardsAwaitingNode.removeValue(forKey: node)?.sorted { $0.slot < $1.slot } ?? []
  }

  // MARK: Inquiries

  /// - Returns: the number of a new inquiry, or nil if the node does not need to be asked.
  mutating func beginInquiry(of node: String) -> Int? {
    guard isInProgress, inquiries[node] == nil else { return nil }
    lastInquiry += 1
    inquiries[node] = Inquiry(number: lastInquiry)
    return lastInquiry
  }

  /// Whether the inquiry is the latest one to the node, and so was sent to the node's current process.
  func isCurrent(_ inquiry: Int, of node: String) -> Bool { inquiries[node]?.number == inquiry }

  /// Discards the node's inquiry, because the node may restart, which would invalidate its response.
  mutating func forget(_ node: String) { inquiries[node] = nil }

  /// Returns the shards that came from an earlier coordinator, which are all those that this process has not sent or
  /// re-attached to. A shard's epoch (fencing number) is ignored, because an earlier coordinator whose clock was ahead
  /// may have used a higher one.
  func inheritedShards(_ shards: [RetainedShard]) -> [RetainedShard] { shards.filter { !ownShards.contains($0.id) } }

  /// Records the shards that a node has reported.
  ///
  /// - Returns: the shards whose batch is not held here.
  mutating func recordShards(_ shards: [RetainedShard], of node: String) -> [RetainedShard] {
    inquiries[node]?.hasResponded = true
    var strays: [RetainedShard] = []
    for shard in shards {
      if let batch = shard.batch, holds(batch) {
        let adopted = AdoptedShard(wireID: shard.id, node: node, indexes: shard.indexes.map { UInt32(clamping: $0) })
        retainedShards[batch, default: []].append(adopted)
      } else {
        strays.append(shard)
      }
    }
    return strays
  }

  /// The delay before retrying a failed inquiry, or nil if the node would have discarded its shards by now.
  mutating func inquiryRetryDelay(_ node: String, grace: Duration, at now: Instant) -> Duration? {
    inquiries[node]?.outage.nextRetryDelay(at: now, grace: grace, isRefused: false, isLast: false)
  }

  /// Whether batches are waiting and all the given nodes have responded. `nodes` is nil if the cluster's members are
  /// not known yet.
  func isReady(for nodes: [String]?) -> Bool {
    isInProgress && !waiting.isEmpty && nodes?.allSatisfy { inquiries[$0]?.hasResponded ?? false } ?? false
  }

  /// Removes and returns all waiting batches, or only the batch `id` if one is given.
  ///
  /// - Parameter history: returns the ID of a node's current `ShardHistory` (its record of accepted shards).
  mutating func release(_ id: UUIDv7?, history: (String) -> UInt64?) -> [ReleasedBatch] {
    let chosen = order.filter { id == nil || $0 == id }
    order.removeAll { id == nil || $0 == id }
    defer { if waiting.isEmpty { retainedShards = [:] } }
    return chosen.compactMap { waiting.removeValue(forKey: $0) }.map { entry in
      let batch = entry.batch
      let retained = retainedShards.removeValue(forKey: entry.batch.id) ?? []
      var (table, ends) = batch.recovery.takeOver(
        batch.id, heldShards: retained, history: history, hasReported: { inquiries[$0]?.hasResponded ?? false })
      table.acceptedAt = batch.acceptedAt
      if let manifest = batch.recovery.manifest { table.resolveStartTimes(at: manifest.createdAt) }
      table.isOpen = batch.recovery.isOpen
      table.losses = batch.losses
      return ReleasedBatch(
        id: batch.id, table: table, recoveredResults: ends, isCancelled: entry.isCancelled, isPaused: entry.isPaused,
        change: entry.change, additions: entry.additions, settledParents: entry.settledParents,
        isClosed: batch.recovery.isOpen && !entry.isOpen)
    }
  }
}
