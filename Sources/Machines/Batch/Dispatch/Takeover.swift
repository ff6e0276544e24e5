package import Clockwork
import Messages

/// A batch that an earlier coordinator began, as its logs say.
package struct RestoredBatch: Sendable {
  package let id: UUIDv7
  package let recovery: BatchRecovery
  package let acceptedAt: Instant
  package let losses: [NodeLossReport]

  package init(id: UUIDv7, recovery: consuming BatchRecovery, acceptedAt: Instant, losses: [NodeLossReport]) {
    (self.id, self.recovery, self.acceptedAt, self.losses) = (id, recovery, acceptedAt, losses)
  }
}

/// Batches that an earlier coordinator began, until it is known what nodes hold of them still: then the scheduler gets
/// them, and what runs is not sent a second time.
///
/// Each node of the cluster is asked which shards it has, and asked again while that fails and it may have them still.
/// A task that may not run twice, and that went to a node which does not answer, waits for that node as long as it
/// would keep the shard.
package struct Takeover: Sendable {
  private struct Waiting: Sendable {
    let batch: RestoredBatch
    var isCancelled: Bool
    var isPaused: Bool
    var change: BatchChange
    /// The tasks that were added meanwhile.
    var additions: [TaskTable] = []
    var settledParents = 0
    var isOpen: Bool
    /// The arrival of its oldest task that waits for a first attempt.
    var oldestWaiting: Instant?
  }

  /// What the scheduler is to know of a batch.
  struct GivenOut: Sendable {
    let id: UUIDv7
    let table: TaskTable
    /// Results that are certain without it.
    let ends: [TaskEnd]
    let isCancelled: Bool
    let isPaused: Bool
    let change: BatchChange
    let additions: [TaskTable]
    let settledParents: Int
    /// It was closed after the additions.
    let isClosed: Bool
  }

  /// How far a node is with saying what it holds. Only what has been said settles what became of a task: a node that
  /// could not be asked may have all of it.
  private struct Inquiry: Sendable {
    let number: Int
    var outage = Outage()
    var hasAnswered = false
  }

  private var waiting: [UUIDv7: Waiting] = [:]
  /// The batches that wait, in the order in which they came.
  private var order: [UUIDv7] = []
  /// By batch, what nodes say that they hold.
  private var kept: [UUIDv7: [AdoptedShard]] = [:]
  /// By node, the latest inquiry.
  private var inquiries: [String: Inquiry] = [:]
  private var lastInquiry = 0
  /// Whether nodes that appear may hold something from before.
  private(set) var isUnderWay = false
  /// Whether the batches wait no longer than a while for the nodes that are there.
  var isLimited = false
  /// Names of the shards that this process sent or took up since it began.
  private var own: Set<UUIDv7> = []
  /// By node that has not been seen yet, the shards that were adopted on it. Some may have ended since.
  private var awaited: [String: [ShardID]] = [:]

  package var count: Int { waiting.count }

  mutating func add(_ batch: RestoredBatch) {
    order.append(batch.id)
    waiting[batch.id] = Waiting(
      batch: batch, isCancelled: batch.recovery.isCancelled, isPaused: batch.recovery.isPaused,
      change: batch.recovery.change, isOpen: batch.recovery.isOpen,
      oldestWaiting: batch.recovery.table.firstQueuedArrival.map { batch.acceptedAt + .milliseconds($0) })
  }

  /// Whether the scheduler does not have it yet.
  package func holds(_ id: UUIDv7) -> Bool { waiting[id] != nil }

  func oldestWaiting(in id: UUIDv7) -> Instant? { waiting[id]?.isCancelled == false ? waiting[id]?.oldestWaiting : nil }

  mutating func add(_ part: TaskTable, to id: UUIDv7, at now: Instant) {
    var part = part
    part.acceptedAt = now
    if waiting[id]?.oldestWaiting == nil, part.firstQueuedArrival != nil { waiting[id]?.oldestWaiting = now }
    waiting[id]?.additions.append(part)
  }

  /// False for a batch that the scheduler has.
  mutating func settleParents(_ count: Int, of id: UUIDv7) -> Bool {
    waiting[id]?.settledParents += count
    return holds(id)
  }

  /// False for a batch that the scheduler has.
  mutating func close(_ id: UUIDv7) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.isOpen = false
    return true
  }

  /// False for a batch that the scheduler has.
  mutating func cancel(_ id: UUIDv7) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.isCancelled = true
    return true
  }

  /// False for a batch that the scheduler has.
  mutating func pause(_ id: UUIDv7, _ isPaused: Bool) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.isPaused = isPaused
    return true
  }

  /// False for a batch that the scheduler has.
  mutating func change(_ id: UUIDv7, _ change: BatchChange) -> Bool {
    guard holds(id) else { return false }
    waiting[id]?.change.merge(change)
    return true
  }

  mutating func begin() { isUnderWay = true }

  mutating func end() { (isUnderWay, own, inquiries, awaited) = (false, [], [:], [:]) }

  mutating func noteOwn(_ shard: UUIDv7) { if isUnderWay { own.insert(shard) } }

  mutating func awaitNode(_ node: String, for shard: ShardID) { awaited[node, default: []].append(shard) }

  /// Ascending by slot.
  mutating func removeShards(awaiting node: String) -> [ShardID] {
    guard isUnderWay else { return [] }
    return awaited.removeValue(forKey: node)?.sorted { $0.slot < $1.slot } ?? []
  }

  // MARK: What the nodes say

  /// - Returns: the number of a new inquiry, where this node is to be asked now.
  mutating func beginInquiry(of node: String) -> Int? {
    guard isUnderWay, inquiries[node] == nil else { return nil }
    lastInquiry += 1
    inquiries[node] = Inquiry(number: lastInquiry)
    return lastInquiry
  }

  /// Whether that is still the node's life that was asked.
  func isCurrent(_ inquiry: Int, of node: String) -> Bool { inquiries[node]?.number == inquiry }

  /// A node that was started again has a new life: what it said before is not so any more.
  mutating func forget(_ node: String) { inquiries[node] = nil }

  /// What it holds from before is whatever this process has not sent or taken up, also under a later epoch than ours:
  /// the clock was ahead then.
  func fromBefore(_ shards: [RetainedShard]) -> [RetainedShard] { shards.filter { !own.contains($0.id) } }

  /// - Returns: shards of batches that do not wait here any more, or never did.
  mutating func take(_ shards: [RetainedShard], of node: String) -> [RetainedShard] {
    inquiries[node]?.hasAnswered = true
    var strays: [RetainedShard] = []
    for shard in shards {
      if let batch = shard.batch, holds(batch) {
        let adopted = AdoptedShard(wireID: shard.id, node: node, indexes: shard.indexes.map { UInt32(clamping: $0) })
        kept[batch, default: []].append(adopted)
      } else {
        strays.append(shard)
      }
    }
    return strays
  }

  /// The pause before a node that could not be asked is asked again; nil when it would have forgotten what it held.
  mutating func pauseBeforeAsking(_ node: String, grace: Duration, at now: Instant) -> Duration? {
    inquiries[node]?.outage.next(at: now, grace: grace, isRefused: false, isLast: false)
  }

  /// Whether all have answered who are there; nil stands for a cluster of which nothing is known.
  func isReady(for nodes: [String]?) -> Bool {
    isUnderWay && !waiting.isEmpty && nodes?.allSatisfy { inquiries[$0]?.hasAnswered ?? false } ?? false
  }

  /// Hands each batch out, once; or this one alone.
  mutating func giveOut(_ id: UUIDv7?, history: (String) -> UInt64?) -> [GivenOut] {
    let chosen = order.filter { id == nil || $0 == id }
    order.removeAll { id == nil || $0 == id }
    defer { if waiting.isEmpty { kept = [:] } }
    return chosen.compactMap { waiting.removeValue(forKey: $0) }.map { entry in
      let (batch, kept) = (entry.batch, kept.removeValue(forKey: entry.batch.id) ?? [])
      var (table, ends) = batch.recovery.takeOver(
        batch.id, kept: kept, history: history, hasAnswered: { inquiries[$0]?.hasAnswered ?? false })
      table.acceptedAt = batch.acceptedAt
      if let manifest = batch.recovery.manifest { table.anchor(at: manifest.createdAt) }
      table.isOpen = batch.recovery.isOpen
      table.losses = batch.losses
      return GivenOut(
        id: batch.id, table: table, ends: ends, isCancelled: entry.isCancelled, isPaused: entry.isPaused,
        change: entry.change, additions: entry.additions, settledParents: entry.settledParents,
        isClosed: batch.recovery.isOpen && !entry.isOpen)
    }
  }
}
