import Batch
import Clockwork
import Messages

/// A shard as its node holds it: what has not ended, and what it has to tell until its coordinator has all of it.
struct VirtualShard {
  let seat: Int
  /// The identity of the coordinator that sent it.
  let owner: Int
  /// The life of that coordinator.
  let sentBy: Int
  /// The coordinator's that asked for it last, and its own name for it.
  private(set) var life: Int
  private(set) var name: ShardID
  let batch: UUIDv7
  let indexes: [Int]
  let takenAt: Instant
  /// Attempts without an end.
  var open: Set<Int>
  var told: [AttemptResult] = []
  /// Whether nobody has read it for the whole grace period.
  var isPastGrace = false
  var starts: VirtualStartReporter
  /// The request on which they are told.
  private(set) var reader: Int?
  /// Raised with each change of who reads.
  private(set) var round = 0

  init(_ shard: Shard, seat: Int, owner: Int, life: Int, isRepeatable: Bool, at now: Instant) {
    (self.owner, sentBy, starts) = (owner, life, VirtualStartReporter(isUrgent: !isRepeatable))
    (self.seat, self.life, name, batch, takenAt) = (seat, life, shard.id, shard.batch, now)
    indexes = shard.entries.map { Int($0.index) }
    open = Set(indexes)
  }

  mutating func setReader(_ request: Int?) {
    reader = request
    round += 1
  }

  mutating func take(up request: VirtualRequest) { (life, name) = (request.life, request.shard) }

  /// Whether nobody has read it since that change.
  func isForsaken(since round: Int) -> Bool { reader == nil && self.round == round }
}
