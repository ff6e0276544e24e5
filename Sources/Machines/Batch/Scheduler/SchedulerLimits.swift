import Clockwork
import Messages

/// The scheduler's tuning constants: timeouts, sizes and limits.
///
/// Terms used below:
/// - Key: the host or custom name by which tasks are rate-limited and routed.
/// - Lane: a queue of one batch's tasks that have the same key, host, type, priority and limit.
/// - Credit: the number of tasks that a node may be sent right now.
/// - Send window: the number of tasks that may be in flight to a node without an acknowledgment.
/// - Gate: the component of a node that enforces rate and concurrency limits.
/// - Held task: a task that a node has accepted but not started.
enum SchedulerLimits {
  static let maxAttempts = TaskLimits.attemptsRange.upperBound
  static let priorityRange = TaskLimits.priorityRange
  static let maxTasksPerBatch = Int(UInt32.max) - 1
  /// The maximum number of characters of a task's error that are quoted in a node's `problem` field.
  static let maxCauseCharacters = 300

  // MARK: Shards

  /// The target size of a shard, as the time that its node needs for it at the measured throughput.
  static let targetShardDuration: Duration = .milliseconds(100)
  static let maxShardTasks = 1_000
  /// At this size and above, a shard's overhead is small compared with the cost of its tasks.
  static let efficientShardTasks = 120
  /// The size of a shard before its node's throughput is known. A sixteenth of the node's capacity is used if that is
  /// larger.
  static let initialShardTasks = 64
  /// While many tasks are queued, a node's capacity is filled with at most this many shards, because each shard needs a
  /// connection.
  static let shardsAcrossCapacity = 64
  /// Once a node has this many open shards, the scheduler waits for more credit instead of sending small shards.
  static let maxOpenShardsForSmallShards = 32
  static let maxOpenShardsPerNode = 1_024
  /// How long the scheduler waits for more credit when a node has too little for a full shard.
  static let linger: Duration = .milliseconds(100)
  /// A node's send window divided by this number is reserved for batches with few outstanding tasks.
  static let reserveDivisor = 64
  /// How far a batch that could not run may lag in fair-share scheduling, in tasks divided by the weight of their
  /// priority. This limits the burst with which the batch catches up.
  static let maxFairShareLag = 1_000.0
  /// Tasks with a custom key spill over from a saturated node to other nodes, as long as the cluster could run more
  /// than this multiple of its current load (Mirrokni, Thorup, Zadimoghaddam: "Consistent hashing with bounded loads",
  /// 2017).
  static let loadBound = 1.25

  // MARK: Send windows

  /// The target time for a node to acknowledge a shard, excluding the network round trip.
  static let acknowledgementDelay: Duration = .milliseconds(35)
  static let initialWindow = 2_000
  /// A smaller window would leave a node idle after every brief delay.
  static let minWindow = 256
  /// The cap on the network round-trip time that is used to size a window.
  static let maxRoundTrip: Duration = .milliseconds(500)
  /// A window holds this many shards, so that the next shard has arrived when the node has read the previous one.
  static let shardsInWindow = 3
  /// A node that was idle for this long starts again with the initial window.
  static let windowIdleTimeout: Duration = .seconds(1)

  // MARK: Queues on nodes

  /// However slow the tasks are, a node may queue one task per this many worker processes or connections.
  static let slotsPerQueuedTask = 16
  /// A node's queue is sized to drain within `targetShardDuration`. A task that is held for this long shows that tasks
  /// are slower than estimated.
  static let maxHoldTime: Duration = targetShardDuration * 5
  /// The number of starts per second that is assumed for an adaptive limit before the node has reported any.
  static let adaptiveQueuePerSecond = 8.0
  static let maxGateQueueLength = 4_096
  /// Queues at gates are refilled at multiples of this interval, so that one shard serves many keys.
  static let refillInterval: Duration = .milliseconds(500)
  /// The assumed maximum age of a node's latest report of its held tasks.
  static let maxHeldReportAge: Duration = .milliseconds(500)

  // MARK: Keys

  /// Of tasks that must start on arrival, the largest burst is the number that the rate limit allows in this time, but
  /// at least one.
  static let limitBurst: Duration = .milliseconds(20)
  /// The scheduler tracks the highest rate limit in use for each key. A limit still counts as in use for this long
  /// after it would have allowed the next start.
  static let rateRetention: Duration = .milliseconds(250)
  /// When a key tracks this many different limits, the unused ones are dropped.
  static let maxLimitsPerKey = 64
  /// When a host tracks this many backlogs (one per node and port), the empty ones are dropped.
  static let maxBacklogsPerHost = 64
  /// The maximum number of groups of waiting lanes that one wakeup of a key examines.
  static let maxGroupsPerWake = 64
  /// The minimum number of new `RateDebt` entries (the rate limit state of idle keys) between sweeps for expired ones.
  static let debtsPerSweep = 4_096
  /// Per-key counts of queued tasks cover only this many lanes of a batch.
  static let maxLanesCounted = 65_536
  /// A batch with more lanes than this is not searched for misspelled keys.
  static let maxLanesSearched = 1_000_000
  /// The maximum numbers of lanes and tasks that are visited to estimate a queue position.
  static let maxLanesSampled = 1_000
  static let maxTasksSampled = 1_000_000
  /// The longest `Retry-After` that is obeyed.
  static let pauseCap: Duration = .seconds(3600)
  /// The shortest `Retry-After` pause, and the shortest interval between starts, that are written to the journal.
  /// Shorter ones are over before a coordinator has restarted.
  static let minJournaledPause: Duration = .seconds(1)
  static let minJournaledInterval: Duration = .seconds(2)

  // MARK: Backoff

  static let backoffBase: Duration = .milliseconds(500)
  static let backoffCap: Duration = .seconds(30)
  static let nodeBackoffBase: Duration = .milliseconds(100)
  static let nodeBackoffCap: Duration = .seconds(5)
  /// The longest backoff that a node can request when it refuses a shard.
  static let retryAfterCap: Duration = .seconds(60)
  /// How long a batch waits after its tasks could not be read from the journal.
  static let withheldBackoff: Duration = .milliseconds(500)
  /// How long a node gets no downloads for a directory store (a download destination) that it failed to write to.
  static let failedStoreBackoff: Duration = .seconds(60)
  /// A task gets at least this many attempts if the node's responses cannot be parsed.
  static let minGarbledAttempts: UInt16 = 3
  /// The time that a node needs, after the coordinator reconnects to an earlier coordinator's shard, to send the
  /// results that it already has.
  static let adoptionGrace: Duration = .seconds(1)

  // MARK: Stragglers

  /// A task is hedged (also started on a second node) once it has been outstanding for this multiple of its batch's
  /// 99th percentile latency.
  static let hedgeFactor = 3
  /// The minimum delay before hedging. Shorter delays are noise.
  static let minHedgeDelay: Duration = .milliseconds(100)
  /// The number of attempts of a batch that must complete before its tasks are hedged.
  static let minHedgeSamples: UInt64 = 10
  /// At most one in this many tasks of a batch is hedged at a time, but `minHedgeLimit` hedges are always allowed.
  static let tasksPerHedge = 100
  static let minHedgeLimit = 10
  /// The minimum time between two scans of a batch for stragglers.
  static let minHedgeScanInterval: Duration = .milliseconds(25)
  /// The longest delay of the timer for such a scan.
  static let maxHedgeTimerDelay: Duration = .seconds(60)
  /// The maximum number of nodes that get hedged tasks in one scan.
  static let maxHedgeDestinations = 16

  // MARK: Quarantine

  // A loss means that a node went down while it had a task. A task with repeated losses is a suspect, and runs in a
  // trial (a shard of suspects only) to find out whether it crashes nodes. See `Quarantine`.
  //
  /// A loss is late if the node was still reporting this many seconds after the task started. Other losses are early.
  static let lateLossSeconds: UInt32 = 3
  /// The total weight of losses that makes a task a suspect. A late loss weighs 1 and an early loss 2. Either weighs 1
  /// less once the task has outlived it (see `survivalFactor`).
  static let suspectWeight = 4
  /// The total weight at which a suspect is rejected, if a node goes down while the suspect is alone in its trial.
  static let rejectionWeight = 6
  /// A task has outlived a loss once it has run for this multiple of the time that it had run before that loss.
  static let survivalFactor: UInt32 = 2
  /// A task that starts within this time after its shard was sent counts as started at the time of sending.
  static let promptStart: Duration = .seconds(1)
  /// Up to this many suspects with early losses get a trial each. Larger numbers are split into this many groups.
  static let maxSuspectsTriedAlone = 64
  /// The maximum number of suspects that are examined for one node's trial during one input.
  static let maxSuspectsExamined = 1_000

  // MARK: Work per input

  /// The maximum number of a batch's tasks that are canceled in one step.
  static let cancelSlice = 10_000
  /// The maximum number of tasks whose delay, backoff or deadline is handled in one step.
  static let timedSlice = 10_000
  /// The number of lanes that are routed to nodes in one step. Ranking 128 nodes costs about as much as all other work
  /// of routing a lane.
  static func routingSlice(nodes: Int) -> Int { max(128, 10_000 / (1 + nodes / 128)) }
  /// The pause between two routing steps.
  static let routingGap: Duration = .milliseconds(5)
  /// How long routed lanes wait for further routing steps before shards are sent to their nodes.
  static let routingLinger: Duration = .milliseconds(500)
  static let maxShardsPerInput = 64
  /// With this many nodes or fewer, ranking them costs no more than a lookup in the `HomeCache`, which caches each
  /// key's preferred node.
  static let maxNodesWithoutHomeCache = 32
  static let homeCacheSize = 16_384
}
