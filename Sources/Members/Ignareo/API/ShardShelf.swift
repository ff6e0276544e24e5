internal import Clockwork
internal import Loop
internal import Messages

/// The shards that a node holds, and the bounds of what it keeps of their results.
///
/// Guarded by: the pool's loop.
final class ShardShelf {
  /// How long, and how much.
  struct Bounds {
    /// From an exchange's break until the shard's tasks are cancelled.
    var grace = Limits.shardGrace
    /// From a shard's end until its results are forgotten.
    var keptFor = Limits.shardResultsKeptFor
    /// Of results of shards that run.
    var bytes = Limits.shardResultBytes
    /// Of results of shards that have ended; nil for as much as `bytes`.
    var restingBytes: Int?
    /// Of a shard that runs and that nobody reads, before it begins no more tasks.
    var backlog = Limits.shardBacklogBytes
    /// Nil: no flow control by receipts.
    var window: ResultWindow?
  }

  let bounds: Bounds
  private(set) var shards: [UUIDv7: ShardRun] = [:]
  /// What is kept of shards that run or are being read, in bytes.
  private(set) var activeBytes = 0
  /// What is kept of shards that have ended.
  private(set) var restingBytes = 0
  private var restingRepeatable = EvictionQueue()
  private var restingNonRepeatable = EvictionQueue()
  /// Every shard that was taken since is here, or its coordinator let it go: whoever asks for another was never heard.
  private(set) var knowsSince = MonotonicClock.now
  /// Shards that a coordinator was told to be unknown: their requests may still lie unread on a connection that broke,
  /// and must not begin any more.
  private var denied: Set<UUIDv7> = []
  private var deniedInOrder = FIFO<UUIDv7>()
  private(set) var history = ShardHistory(id: .random(in: .min ... .max))

  /// Shared by all shards, so that their coordinator wakes once for all of them. Nil: results never wait.
  let coalescer: Coalescer?

  init(_ bounds: Bounds, coalescer: Coalescer? = nil) { (self.bounds, self.coalescer) = (bounds, coalescer) }

  subscript(id: UUIDv7) -> ShardRun? { shards[id] }

  /// Whether shards without a reader should begin nothing more.
  var isFull: Bool { activeBytes > bounds.bytes }

  func add(_ shard: ShardRun) {
    shards[shard.id] = shard
    history.record(shard.id)
    activeBytes += shard.weight
  }

  /// - Parameter isDone: its coordinator has said that it needs nothing of it any more.
  func remove(_ shard: ShardRun, isDone: Bool) {
    guard shards.removeValue(forKey: shard.id) != nil else { return }
    if !isDone { knowsSince = max(knowsSince, shard.receivedAt) }
    if shard.isResting { restingBytes -= shard.weight } else { activeBytes -= shard.weight }
    dequeue(shard)
  }

  private func dequeue(_ shard: ShardRun) {
    shard.isResting = false
    if shard.isRepeatable { restingRepeatable.remove(shard) } else { restingNonRepeatable.remove(shard) }
  }

  /// Hands back the unstarted tasks of all detached shards of a coordinator. Otherwise they would start in the slots
  /// that its cancelled tasks leave, only to be cancelled too.
  func handBackDetached(of coordinator: String) {
    for shard in Array(shards.values) where shard.isDetached && !shard.hasEnded && shard.sender.name == coordinator {
      shard.handBackRest()
    }
  }

  // MARK: Shards that are not here

  func isDenied(_ id: UUIDv7) -> Bool { denied.contains(id) }

  /// A shard that is not here shall not come any more.
  func deny(_ id: UUIDv7) {
    guard denied.insert(id).inserted else { return }
    deniedInOrder.append(id)
    if deniedInOrder.count > Limits.deniedShards, let oldest = deniedInOrder.popFirst() { denied.remove(oldest) }
  }

  // MARK: Bounds

  /// It has more results than before.
  func grew(_ shard: ShardRun, by bytes: Int) {
    activeBytes += bytes
    trim()
  }

  /// Frees the lines that are durable on the coordinator.
  func release(_ shard: ShardRun, through number: Int) {
    let before = shard.weight
    shard.release(through: number)
    if shard.isResting { restingBytes -= before - shard.weight } else { activeBytes -= before - shard.weight }
  }

  /// Lets go of lines that were sent, the oldest of the shard that has most of them, while shards that run hold too
  /// much.
  func trim() {
    while activeBytes > bounds.bytes, let heaviest = shards.values.max(by: { $0.sentWeight < $1.sentWeight }) {
      let before = heaviest.weight
      heaviest.forgetSent(by: heaviest.sentWeight / 2 + 1)
      guard heaviest.weight < before else { return }
      activeBytes -= before - heaviest.weight
    }
  }

  /// It has ended and nobody reads it. Beyond the budget, the oldest such shards are evicted, repeatable ones first
  /// because their tasks can run again. The last one left loses only lines that were sent: its results may be what its
  /// coordinator is about to ask for.
  func rest(_ shard: ShardRun) {
    guard shards[shard.id] === shard, !shard.isResting else { return }
    shard.isResting = true
    if shard.isRepeatable { restingRepeatable.append(shard) } else { restingNonRepeatable.append(shard) }
    activeBytes -= shard.weight
    restingBytes += shard.weight
    let budget = bounds.restingBytes ?? bounds.bytes
    while restingBytes > budget, let oldest = restingRepeatable.first ?? restingNonRepeatable.first {
      guard restingRepeatable.count + restingNonRepeatable.count == 1 else {
        oldest.letGo(isDone: false)
        continue
      }
      let before = oldest.weight
      oldest.forgetSent(by: restingBytes - budget)
      restingBytes -= before - oldest.weight
      return
    }
  }

  /// It is read again.
  func wake(_ shard: ShardRun) {
    guard shard.isResting else { return }
    dequeue(shard)
    restingBytes -= shard.weight
    activeBytes += shard.weight
  }
}
