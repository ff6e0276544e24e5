import Batch
import Clockwork
import Gate

/// One simulated coordinator process: the production machines, and the state that its API would expose.
///
/// This is a class because the simulation reads it after each event, and would otherwise copy all of it each time. A
/// pool is a named list of items from which a batch can create its tasks.
final class VirtualCoordinator {
  /// A batch as clients see it.
  struct Batch {
    let manifest: BatchManifest
    /// The batch's index in `BatchWorld.batches`.
    let number: Int
    /// The number of durable tasks.
    var total: Int
    /// Whether the batch accepts no more tasks, and that fact is durable.
    var isClosed: Bool
    /// Result lines by `seq` (result sequence number).
    var lines: [Int: [UInt8]] = [:]
    /// The highest `seq` that clients may read.
    var lastPublishedSeq = 0
    /// Retries that earlier coordinator processes made.
    var retriedBefore = 0
    /// The `Retry-After` pauses and rate limit waits that must survive a restart.
    var pauses = StoredPauses()
    /// The scheduler's final progress report, which may not be durable yet.
    var finalProgress: BatchProgress?
    /// The durable final progress. Nil while the batch runs.
    var outcome: BatchProgress?
    /// Counts of the child tasks that results added or skipped. Set when the batch has ended.
    var growth: BatchGrowth?
    /// Pool items reserved for the batch that are not tasks yet, with one element per future task.
    var reservedItems: [[ItemUse]] = []
    /// Whether the batch's pools have no more items for it.
    var isExhausted = false
    /// The number of tasks created from items that are not durable yet.
    var pendingTaskCount = 0

    mutating func grow(by count: Int) {
      total += count
      finalProgress?.counts.grow(by: count)
    }

    mutating func add(_ line: ResultLine) {
      lines[line.seq] = Array(line.bytes)
      lastPublishedSeq = max(lastPublishedSeq, line.seq)
    }
  }

  /// The coordinator's latest status report from a node, and how the polls for a new report have fared.
  struct KnownNode {
    var report: NodeReport
    /// Consecutive polls without a response.
    var missedPolls = 0
  }

  /// A requester that waits for an acknowledgment from the journal machine. An `Int` is the number of a batch, pool or
  /// node.
  enum Client {
    /// A client that submits the batch with this number and ID.
    case submitter(Int, UUIDv7)
    /// A requester that closes a batch, so that it accepts no more tasks.
    case closer(UUIDv7)
    case canceller(Int)
    /// A client that pauses (true) or resumes (false) a batch.
    case pauser(Int, Bool)
    /// The coordinator itself, which has added tasks created from these pool items.
    case feeder(UUIDv7, [[ItemUse]])
    case poolCloser(Int)
    /// A node that may discard the shard once its results are durable.
    case node(Int, shard: UUIDv7)
    /// A client that adds tasks or items. It ignores the response, and continues from the count that the coordinator
    /// has.
    case source
  }

  /// The number of this process among all coordinator processes of the run.
  let life: Int
  let beganAt: Instant
  /// The process's own clock, which may drift from simulation time.
  var clock: VirtualClock
  /// The dispatch machine, which schedules tasks and manages the shards on the nodes.
  var machine: DispatchMachine
  /// Leases rate limits to the nodes.
  var broker: BrokerMachine
  /// The numbers of the polls of `broker` that are in flight.
  var leasePolls: Set<Int> = []
  // The journal, and the requesters that wait for it.
  var journal: JournalMachine
  /// The journal machine's effects that are being performed. Empty at all other times.
  var journalEffects: [JournalMachine.Effect] = []
  /// The requesters that wait for an acknowledgment, by the token that `makeRequest` returned.
  var clients: [JournalMachine.Request: Client] = [:]
  private var lastRequest = 0
  /// The storage under `journal`, which buffers appended bytes until they are written to the virtual disk.
  var store = VirtualStore()
  // The batches, and the pools from which they create tasks.
  var batches: [UUIDv7: Batch] = [:]
  /// Batch IDs in ascending order.
  var batchIDs: [UUIDv7] = []
  /// Batch IDs by idempotency key.
  var batchIDsByKey: [String: UUIDv7] = [:]
  /// The numbers of the batches whose submission is in progress.
  var pendingSubmissions: Set<Int> = []
  /// The highest batch ID that this process has assigned. Keeps new IDs in ascending order.
  var latestID: UUIDv7?
  /// Assigns pool items to batches.
  var poolMachine = PoolMachine()
  /// The queued inputs of `poolMachine`. Empty unless an input is being handled.
  var poolInputs: [PoolMachine.Input] = []
  /// Pool IDs by index in `BatchWorld.pools`.
  var pools: [Int: UUIDv7] = [:]

  /// The queued inputs of `machine`. Empty unless an input is being handled.
  var inputs: [DispatchMachine.Input] = []
  /// Whether `machine` is handling inputs, in which case a new input is only queued.
  var isFeeding = false
  /// When the timer of `machine` is due, in simulation time. Timer events for any other time are stale.
  var wakeAt: Instant?
  /// Shards that the scheduler counts as sent.
  var shards: [ShardID: Shard] = [:]
  /// The number of the request in flight for each shard.
  var requests: [ShardID: Int] = [:]

  // Membership. The coordinator learns of nodes through gossip, and polls each for its status. An `Int` is a node's
  // number.
  var knownNodes: [Int: KnownNode] = [:]
  /// The nodes to poll: those that gossip reports as alive or suspect, and those that may still refute a report of
  /// their death.
  var polled: Set<Int> = []
  /// The polled nodes that the coordinator does not treat as dead.
  var liveNodes: Set<Int> = []
  /// Holds back gossip that a node is suspect or dead while the node responds to polls.
  var review = AccusationReview(probeInterval: .seconds(1))

  init(life: Int, at now: Instant, clock: VirtualClock, seed: UInt64, fault: PlantedBatchFault?) {
    self.life = life
    beganAt = now
    self.clock = clock
    machine = DispatchMachine(seed: seed, ejectsNodes: fault != .neverEjects, suspendsNodes: fault != .neverSuspends)
    // Each process needs its own session IDs, but they affect nothing else, so they need no random draw.
    broker = BrokerMachine(seed: UInt64(life))
    // The limits are small enough for simulated batches to reach them.
    var limits = JournalMachine.Limits()
    limits.tasksPerTurn = 16
    limits.itemBytesPerTurn = 4_000
    limits.coalescedResults = 16
    limits.groupResults = 32
    limits.expansionBytes = 600
    limits.offerBytes = 60
    journal = JournalMachine(limits: limits)
  }

  /// Registers a client that waits for an acknowledgment, and returns the token to pass to the journal machine.
  func makeRequest(of client: Client) -> JournalMachine.Request {
    lastRequest += 1
    clients[JournalMachine.Request(lastRequest)] = client
    return JournalMachine.Request(lastRequest)
  }

  /// Whether the node should still be polled. Removes it from `polled` once it is dead and can no longer refute that.
  func keepsPolling(_ node: Int, at now: Instant) -> Bool {
    if !liveNodes.contains(node), !review.awaitsRefutation(by: VirtualWorker.name(node), at: now) {
      polled.remove(node)
    }
    return polled.contains(node)
  }

  /// Adds a newly accepted or restored batch.
  func adopt(_ batch: Batch) {
    batches[batch.manifest.id] = batch
    batchIDs.append(batch.manifest.id)
    if let key = batch.manifest.idempotencyKey { batchIDsByKey[key] = batch.manifest.id }
  }

  /// The batch's progress, as the API would report it.
  func progress(of id: UUIDv7) -> BatchProgress? {
    guard let batch = batches[id] else { return nil }
    if let outcome = batch.outcome { return outcome }
    return (machine.scheduler.progress(of: id) ?? batch.finalProgress)?.adding(retried: batch.retriedBefore)
  }

  var hasRunningBatches: Bool { batches.values.contains { $0.outcome == nil } }
}
