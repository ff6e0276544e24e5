import Clockwork
import Messages

/// The scheduler's times and bounds.
enum SchedulerLimits {
  static let attempts = TaskLimits.attemptsRange.upperBound
  static let priority = TaskLimits.priorityRange
  static let tasksInBatch = Int(UInt32.max) - 1
  /// So much of a task's error is quoted in a node's `problem`.
  static let causeCharacters = 300

  // MARK: Shards

  /// A shard is about this much of its node's measured work.
  static let shardWork: Duration = .milliseconds(100)
  static let shardTasks = 1_000
  /// From this size on, a shard's own cost is small beside that of its tasks.
  static let efficientShardTasks = 120
  /// The size of a shard before a node's speed is known, unless a sixteenth of its capacity is more.
  static let firstShardTasks = 64
  /// While the queue is long, a node's capacity is filled with at most so many shards, because each is a connection.
  static let shardsAcrossCapacity = 64
  /// With so many exchanges open, a small credit is left to grow instead of being spent on small shards.
  static let exchangesBeforeWaiting = 32
  static let exchangesPerNode = 1_024
  /// How long a credit that is too small for a shard is left to grow.
  static let linger: Duration = .milliseconds(100)
  /// One in so many slots of a node is reserved for batches with few outstanding tasks.
  static let reserveDivisor = 64
  /// How far a batch that could not run may fall behind in turns.
  static let turnsBehind = 1_000.0
  /// A saturated node gives up tasks with a custom key while the cluster could run this much more (Mirrokni, Thorup,
  /// Zadimoghaddam: "Consistent hashing with bounded loads", 2017).
  static let loadBound = 1.25

  // MARK: Send windows

  /// How long a shard may take to be acknowledged, apart from the round trip.
  static let acknowledgementDelay: Duration = .milliseconds(35)
  static let initialWindow = 2_000
  /// Less would leave a node idle after every hiccup.
  static let smallestWindow = 256
  static let longestPath: Duration = .milliseconds(500)
  /// So that the next shard is there when one has been picked up.
  static let shardsInWindow = 3
  /// A node that was idle for so long starts with the initial window again.
  static let windowKept: Duration = .seconds(1)
  /// An older node reports held tasks within a quarter of a second.
  static let silenceMeansStarted: Duration = .milliseconds(400)

  // MARK: Queues on nodes

  /// However slow the tasks, one may queue for every so many worker processes or connections.
  static let slotsPerQueuedTask = 16
  /// A queue is meant to last `shardWork`, so after this long its tasks are slower than assumed.
  static let heldTooLong: Duration = shardWork * 5
  /// The starts per second that are assumed of an adaptive limit before any is reported.
  static let adaptiveQueuePerSecond = 8.0
  static let longestGateQueue = 4_096
  /// The queues at gates are refilled on this grid, so that one shard serves many keys.
  static let refillGrid: Duration = .milliseconds(500)
  /// How old a node's report of its queue may be.
  static let heldReportAge: Duration = .milliseconds(500)

  // MARK: Keys

  /// Without a gate, so much of a second's rate may be sent at once, and always one task.
  static let limitBurst: Duration = .milliseconds(20)
  /// A rate counts as a key's highest for so long after it could have been used again.
  static let rateInUse: Duration = .milliseconds(250)
  /// Beyond these numbers, a key's unused limits and backlogs are dropped.
  static let limitsPerKey = 64
  static let backlogsPerHost = 64
  static let groupsPerWake = 64
  static let debtsPerSweep = 4_096
  /// The lanes of a batch whose queued tasks are counted by key.
  static let lanesCounted = 65_536
  /// A batch with more lanes is not searched for a misspelt key.
  static let lanesSearched = 1_000_000
  /// Lanes and tasks that are visited to estimate a queue position.
  static let lanesSampled = 1_000
  static let tasksSampled = 1_000_000
  /// The longest `Retry-After` that is obeyed.
  static let pauseCap: Duration = .seconds(3600)
  /// Shorter pauses and intervals between starts are over before a coordinator has restarted.
  static let journaledPause: Duration = .seconds(1)
  static let journaledInterval: Duration = .seconds(2)

  // MARK: Backoff

  static let backoffBase: Duration = .milliseconds(500)
  static let backoffCap: Duration = .seconds(30)
  static let nodeBackoffBase: Duration = .milliseconds(100)
  static let nodeBackoffCap: Duration = .seconds(5)
  static let retryAfterCap: Duration = .seconds(60)
  /// For a batch whose tasks could not be read from the journal.
  static let withheldBackoff: Duration = .milliseconds(500)
  /// How long a node gets no downloads for a directory store that has failed there.
  static let failedStore: Duration = .seconds(60)
  /// A task whose responses are garbled gets at least so many attempts.
  static let garbledAttempts: UInt16 = 3
  /// By then a node has sent the results that an adopted shard already had.
  static let adoptionGrace: Duration = .seconds(1)

  // MARK: Stragglers

  /// Times the 99th percentile of the batch.
  static let hedgeFactor = 3
  /// Anything shorter is noise.
  static let hedgeFloor: Duration = .milliseconds(100)
  static let hedgeSamples: UInt64 = 10
  /// One in so many tasks of a batch may run twice at a time, and always a few.
  static let hedgeShare = 100
  static let hedgesAtLeast = 10
  static let hedgeScanGap: Duration = .milliseconds(25)
  static let longestHedgeWait: Duration = .seconds(60)
  static let hedgeDestinations = 16

  // MARK: Quarantine

  /// A loss is late if the node still reported so many seconds after the task began.
  static let lateLossSeconds: UInt32 = 3
  /// A late loss weighs 1 and an early one 2; either weighs 1 less once the task has outlived it.
  static let weightOfSuspect = 4
  static let weightOfConvict = 6
  /// A task that runs this many times as long as it had at a loss has outlived that loss.
  static let survivalFactor: UInt32 = 2
  /// A task that starts within this time counts as started when its shard was sent.
  static let promptStart: Duration = .seconds(1)
  /// Up to so many suspects with early losses are tried one by one, and more of them in so many groups.
  static let suspectsTriedAlone = 64
  /// For one node, in one input.
  static let suspectsExamined = 1_000

  // MARK: Work per input

  static let cancelSlice = 10_000
  static let timedSlice = 10_000
  /// Lanes. Ranking 128 nodes costs about as much as the rest of routing a lane.
  static func routingSlice(nodes: Int) -> Int { max(128, 10_000 / (1 + nodes / 128)) }
  static let routingGap: Duration = .milliseconds(5)
  /// How long routed slices wait for further ones before their homes are served.
  static let routingLinger: Duration = .milliseconds(500)
  static let shardsPerInput = 64
  /// With so few nodes, ranking them costs no more than a lookup in the `HomeCache`.
  static let nodesWithoutHomeCache = 32
  static let homesCached = 16_384
}
