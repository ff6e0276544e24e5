import Batch
import Clockwork
import Gate
import Messages

/// A shard as stored on a simulated node: its unfinished attempts, and the results that the node retains until the
/// coordinator has received them all.
///
/// A life is a number that identifies one coordinator process, from its start to its exit.
struct VirtualShard {
  enum Period { case grace, `extension`, retention }

  /// The index of the coordinator that sent the shard.
  let seat: Int
  /// That coordinator's identity, by which nodes recognize it across restarts.
  let owner: Int
  /// The life of the coordinator process that sent the shard.
  let senderLife: Int
  /// The life of the coordinator process that most recently requested the shard's results.
  private(set) var life: Int
  /// That process's own ID for the shard.
  private(set) var localID: ShardID
  let batch: UUIDv7
  /// The indexes of the shard's tasks in their batch.
  let indexes: [Int]
  let acceptedAt: Instant
  /// The task indexes of the unfinished attempts.
  var unfinished: Set<Int>
  /// The results so far, in the order of the result stream.
  var results: [AttemptResult] = []
  let isRepeatable: Bool
  var grace = GraceMachine(grace: .seconds(60))
  /// The period that the shard's timer measures.
  var period = Period.grace
  /// Decides when to report the tasks that have not started.
  var startReporter = StartReportMachine()
  /// The number of the request whose response streams the results, or nil if there is none.
  private(set) var reader: Int?
  /// Incremented whenever `reader` is set, so that outdated expiry timers can be ignored.
  private(set) var readerGeneration = 0

  init(_ shard: Shard, seat: Int, owner: Int, life: Int, isRepeatable: Bool, at now: Instant) {
    self.owner = owner
    self.isRepeatable = isRepeatable
    senderLife = life
    startReporter.isUrgent = !isRepeatable
    self.seat = seat
    self.life = life
    localID = shard.id
    batch = shard.batch
    acceptedAt = now
    indexes = shard.entries.map { Int($0.index) }
    unfinished = Set(indexes)
  }

  mutating func setReader(_ request: Int?) {
    reader = request
    readerGeneration += 1
  }

  /// Records which coordinator process has attached to the shard.
  mutating func attach(to request: VirtualRequest, at now: Instant) {
    period = .grace
    grace.attached(isOnProbation: life == request.life && !isRepeatable && !unfinished.isEmpty, at: now)
    life = request.life
    localID = request.shard
  }
}
