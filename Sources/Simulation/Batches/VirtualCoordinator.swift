import Batch
import Clockwork

/// A coordinator's process: the production dispatch machine and the journal's memory, and around them what
/// `ResultKeeper` and `BatchBook` do.
///
/// A class, for the world looks at it after each event, and would copy all of it for that.
final class VirtualCoordinator {
  /// As `BatchRecord` and `BatchJournal` keep it.
  struct Batch {
    let manifest: BatchManifest
    /// Of the submitter's batches.
    let number: Int
    var total: Int
    /// An open one takes no more.
    var isClosed: Bool
    /// The greatest number of a lane in its log.
    var lanes: UInt32
    /// By index: the `seq` of its result, 0 for none.
    var seqs: [UInt32]
    var resultCount = 0
    var nodeNumbers: [String: UInt16] = [:]
    var nodeCounts: [String: Int] = [:]
    /// Result lines by `seq`.
    var lines: [Int: [UInt8]] = [:]
    /// Results that readers may see.
    var published = 0
    var retriedBefore = 0
    var pauses = KeptPauses()
    /// The scheduler's last word.
    var ended: BatchProgress?
    /// Nil while it runs.
    var outcome: BatchProgress?
    /// Items that were taken for it and are no tasks yet.
    var takes: [[ItemUse]] = []
    /// Its pools give nothing more.
    var isExhausted = false
    /// Nothing more is made for it.
    var isStopped = false

    mutating func grow(by count: Int, lanes: UInt32) {
      total += count
      seqs += Array(repeating: 0, count: count)
      ended?.counts.grow(by: count)
      self.lanes = lanes
    }
  }

  /// A node as the cluster's gossip and the node itself describe it.
  struct Known {
    var report: NodeReport
    var silences = 0
  }

  /// Tasks that are not durable yet: those of a submission, or more for an open batch.
  struct Draft {
    let number: Int
    let manifest: BatchManifest
    let count: Int
    let table: TaskTable
    let lanes: UInt32
    /// What each task took from pools.
    let taken: [[ItemUse]]
  }

  let life: Int
  let beganAt: Instant
  var clock: VirtualClock
  var machine: DispatchMachine
  var broker: VirtualBroker
  var journal = VirtualJournal()
  var batches: [UUIDv7: Batch] = [:]
  /// Ascending.
  var order: [UUIDv7] = []
  var keys: [String: UUIDv7] = [:]
  var drafts: [UUIDv7: Draft] = [:]
  var additions: [UUIDv7: Draft] = [:]
  var latestID: UUIDv7?
  var joiner = PoolMachine()
  var poolInputs: [PoolMachine.Input] = []
  /// By the number that their submitters have for them.
  var pools: [Int: VirtualPool.Kept] = [:]

  var inputs: [DispatchMachine.Input] = []
  var isFeeding = false
  var wakeAt: Instant?
  /// Shards that the scheduler counts as sent.
  var shards: [ShardID: Shard] = [:]
  /// Requests for shards that are under way.
  var requests: [ShardID: Int] = [:]

  var known: [Int: Known] = [:]
  /// Nodes that gossip holds alive or suspect, and which it holds suspect.
  var polled: Set<Int> = []
  var suspects: Set<Int> = []
  /// The names of the nodes whose latest report is from a released version.
  var released: Set<String> = []

  init(life: Int, at now: Instant, clock: VirtualClock, seed: UInt64) {
    (self.life, beganAt, self.clock) = (life, now, clock)
    machine = DispatchMachine(seed: seed)
    broker = VirtualBroker(life: life)
  }

  /// As the API shows it.
  func progress(of id: UUIDv7) -> BatchProgress? {
    guard let batch = batches[id] else { return nil }
    if let outcome = batch.outcome { return outcome }
    return (machine.scheduler.progress(of: id) ?? batch.ended)?.adding(retried: batch.retriedBefore)
  }

  var hasRunning: Bool { batches.values.contains { $0.outcome == nil } }
}
