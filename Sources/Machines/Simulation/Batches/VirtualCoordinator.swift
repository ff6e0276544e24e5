import Batch
import Clockwork

/// A coordinator's process: the production machines, and what its API shows.
///
/// A class, for the world looks at it after each event, and would copy all of it for that.
final class VirtualCoordinator {
  /// As clients see it.
  struct Batch {
    let manifest: BatchManifest
    /// Of the submitter's batches.
    let number: Int
    var total: Int
    /// An open one takes no more, and that is durable.
    var isClosed: Bool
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
    /// Of one that has ended.
    var growth: BatchGrowth?
    /// Items that were taken for it and are no tasks yet.
    var takes: [[ItemUse]] = []
    /// Its pools give nothing more.
    var isExhausted = false
    /// Tasks that were made of items and are not durable yet.
    var underWay = 0

    mutating func grow(by count: Int) {
      total += count
      ended?.counts.grow(by: count)
    }

    mutating func add(_ line: ResultLine) {
      (lines[line.seq], published) = (Array(line.bytes), max(published, line.seq))
    }
  }

  /// A node as the cluster's gossip and the node itself describe it.
  struct Known {
    var report: NodeReport
    var silences = 0
  }

  /// Who waits for an acknowledgement of the journal machine.
  enum Client {
    case submitter(Int, UUIDv7)
    case closer(UUIDv7)
    case canceller(Int)
    case pauser(Int, Bool)
    /// Has offered tasks that it made of these items.
    case feeder(UUIDv7, [[ItemUse]])
    case poolCloser(Int)
    /// May forget the shard then.
    case node(Int, shard: UUIDv7)
    /// Continues from what the coordinator has, whatever the response.
    case source
  }

  let life: Int
  let beganAt: Instant
  var clock: VirtualClock
  var machine: DispatchMachine
  var broker: VirtualBroker
  var journal: JournalMachine
  /// Empty unless they are being performed.
  var journalEffects: [JournalMachine.Effect] = []
  var clients: [JournalMachine.Request: Client] = [:]
  private var lastRequest = 0
  var store = VirtualStore()
  var batches: [UUIDv7: Batch] = [:]
  /// Ascending.
  var order: [UUIDv7] = []
  var keys: [String: UUIDv7] = [:]
  /// The numbers of the submissions that are under way.
  var drafts: Set<Int> = []
  var latestID: UUIDv7?
  var joiner = PoolMachine()
  var poolInputs: [PoolMachine.Input] = []
  /// By the number that their submitters have for them.
  var pools: [Int: UUIDv7] = [:]

  var inputs: [DispatchMachine.Input] = []
  var isFeeding = false
  var wakeAt: Instant?
  /// Shards that the scheduler counts as sent.
  var shards: [ShardID: Shard] = [:]
  /// Requests for shards that are under way.
  var requests: [ShardID: Int] = [:]

  var known: [Int: Known] = [:]
  /// Nodes that gossip holds alive or suspect, and those whose death may still be refuted.
  var polled: Set<Int> = []
  /// The polled nodes whose death has not applied.
  var liveNodes: Set<Int> = []
  var review = AccusationReview(probeInterval: .seconds(1))
  /// The names of the nodes whose latest report is from a released version.
  var released: Set<String> = []

  init(life: Int, at now: Instant, clock: VirtualClock, seed: UInt64, fault: PlantedBatchFault?) {
    (self.life, beganAt, self.clock) = (life, now, clock)
    machine = DispatchMachine(seed: seed, ejectsNodes: fault != .ejectsNobody, suspendsNodes: fault != .suspendsNobody)
    broker = VirtualBroker(life: life)
    // Small enough for simulated batches to reach them.
    var limits = JournalMachine.Limits()
    (limits.tasksPerTurn, limits.itemBytesPerTurn, limits.coalescedResults, limits.groupResults) = (16, 4_000, 16, 32)
    (limits.expansionBytes, limits.offerBytes) = (600, 60)
    journal = JournalMachine(limits: limits)
  }

  func request(of client: Client) -> JournalMachine.Request {
    lastRequest += 1
    clients[JournalMachine.Request(lastRequest)] = client
    return JournalMachine.Request(lastRequest)
  }

  func keepsPolling(_ node: Int, at now: Instant) -> Bool {
    if !liveNodes.contains(node), !review.awaitsRefutation(by: VirtualWorker.name(node), at: now) {
      polled.remove(node)
    }
    return polled.contains(node)
  }

  func adopt(_ batch: Batch) {
    batches[batch.manifest.id] = batch
    order.append(batch.manifest.id)
    if let key = batch.manifest.idempotencyKey { keys[key] = batch.manifest.id }
  }

  /// As the API shows it.
  func progress(of id: UUIDv7) -> BatchProgress? {
    guard let batch = batches[id] else { return nil }
    if let outcome = batch.outcome { return outcome }
    return (machine.scheduler.progress(of: id) ?? batch.ended)?.adding(retried: batch.retriedBefore)
  }

  var hasRunning: Bool { batches.values.contains { $0.outcome == nil } }
}
