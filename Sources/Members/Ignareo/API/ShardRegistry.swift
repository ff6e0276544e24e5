internal import Clockwork
internal import Loop
internal import Messages

/// The registry of a node's shards. Enforces the memory limits on their retained results.
///
/// A shard is active while it runs or a coordinator is reading its results, and idle once it has finished and has no
/// reader. Active and idle shards have separate budgets.
///
/// Guarded by: the task pool's event loop.
final class ShardRegistry {
  /// The time and size limits for retained shards.
  struct Bounds {
    /// How long a shard's tasks keep running after the connection to its coordinator breaks.
    var grace = Limits.shardGrace
    /// How long the results of an idle shard are retained.
    var retention = Limits.shardResultRetention
    /// The budget for the results of active shards.
    var maxActiveBytes = Limits.maxRunningShardBytes
    /// The budget for the results of idle shards, or nil to use the same value as `maxActiveBytes`.
    var maxIdleBytes: Int?
    /// The bytes of results that a running shard without a reader may accumulate before it stops starting tasks.
    var maxBacklogBytes = Limits.maxShardBacklogBytes
    /// Limits the large results that coordinators have not acknowledged. Nil disables this flow control.
    var window: ResultWindow?
  }

  let bounds: Bounds
  private(set) var shards: [UUIDv7: ShardRun] = [:]
  /// The memory footprint of the active shards, in bytes.
  private(set) var activeBytes = 0
  /// The memory footprint of the idle shards, in bytes.
  private(set) var idleBytes = 0
  /// The idle shards whose tasks can all safely run again. They are evicted first.
  private var idleRepeatable = EvictionQueue()
  private var idleNonRepeatable = EvictionQueue()
  /// The start of the period in which the node has lost no shard. A shard is lost if it is evicted before its
  /// coordinator has confirmed that it no longer needs it. So if a coordinator asks for an unknown shard that it sent
  /// after this instant, the node never accepted that shard.
  private(set) var completeSince = MonotonicClock.now
  /// The shards that were reported to a coordinator as unknown. Their requests may still be unread in the buffer of a
  /// broken connection, and must be rejected if they arrive.
  private var denied: Set<UUIDv7> = []
  /// The IDs in `denied`, oldest first, so that the set can be bounded.
  private var deniedInOrder = FIFO<UUIDv7>()
  /// A record of the IDs of the shards that this process has accepted.
  private(set) var history = ShardHistory(id: .random(in: .min ... .max))

  /// Delays results so that they are sent together. All shards share it, so their coordinator wakes only once for all
  /// of them. If nil, results are never delayed.
  let coalescer: Coalescer?
  /// Called when a shard's connection has broken.
  var onDetach: () -> Void = {}

  init(_ bounds: Bounds, coalescer: Coalescer? = nil) {
    self.bounds = bounds
    self.coalescer = coalescer
  }

  subscript(id: UUIDv7) -> ShardRun? { shards[id] }

  /// Whether shards without a reader should stop starting tasks.
  var isFull: Bool { activeBytes > bounds.maxActiveBytes }

  func add(_ shard: ShardRun) {
    shards[shard.id] = shard
    history.record(shard.id)
    activeBytes += shard.footprint
  }

  /// - Parameter isReleased: whether the coordinator has confirmed that it no longer needs the shard.
  func remove(_ shard: ShardRun, isReleased: Bool) {
    guard shards.removeValue(forKey: shard.id) != nil else { return }
    if !isReleased { completeSince = max(completeSince, shard.receivedAt) }
    if shard.isIdle { idleBytes -= shard.footprint } else { activeBytes -= shard.footprint }
    dequeue(shard)
  }

  /// Clears the shard's idle flag, and removes the shard from its eviction queue.
  private func dequeue(_ shard: ShardRun) {
    shard.isIdle = false
    if shard.isRepeatable { idleRepeatable.remove(shard) } else { idleNonRepeatable.remove(shard) }
  }

  /// Returns to a coordinator the unstarted tasks of all its disconnected shards. Without this, those tasks would start
  /// in the slots that its canceled tasks free, only to be canceled too.
  func handBackDetached(of coordinator: String) {
    for shard in Array(shards.values) where shard.isDetached && !shard.hasEnded && shard.sender.name == coordinator {
      shard.handBackUnstarted()
    }
  }

  // MARK: Unknown shards

  func isDenied(_ id: UUIDv7) -> Bool { denied.contains(id) }

  /// Records that an unknown shard must be rejected if it arrives later.
  func deny(_ id: UUIDv7) {
    guard denied.insert(id).inserted else { return }
    deniedInOrder.append(id)
    if deniedInOrder.count > Limits.maxDeniedShards, let oldest = deniedInOrder.popFirst() { denied.remove(oldest) }
  }

  // MARK: Bounds

  /// Accounts for `bytes` of new results in an active shard.
  func recordGrowth(_ shard: ShardRun, by bytes: Int) {
    activeBytes += bytes
    trim()
  }

  /// Frees the lines that are durable on the coordinator.
  func release(_ shard: ShardRun, through number: Int) {
    let before = shard.footprint
    shard.release(through: number)
    if shard.isIdle { idleBytes -= before - shard.footprint } else { activeBytes -= before - shard.footprint }
  }

  /// While the active shards exceed their budget, discards the oldest sent lines of the shard that retains the most
  /// sent data.
  func trim() {
    while activeBytes > bounds.maxActiveBytes,
      let largest = shards.values.max(by: { $0.sentFootprint < $1.sentFootprint })
    {
      let before = largest.footprint
      // Frees half of the shard's sent data at a time.
      largest.discardSent(by: largest.sentFootprint / 2 + 1)
      guard largest.footprint < before else { return }
      activeBytes -= before - largest.footprint
    }
  }

  /// Marks a shard as idle. While the idle shards exceed their budget, the oldest are evicted, starting with repeatable
  /// shards, whose tasks can safely run again. The last idle shard is never evicted, because its coordinator may be
  /// about to ask for its results. Only its already sent lines are discarded.
  func markIdle(_ shard: ShardRun) {
    guard shards[shard.id] === shard, !shard.isIdle else { return }
    shard.isIdle = true
    if shard.isRepeatable { idleRepeatable.append(shard) } else { idleNonRepeatable.append(shard) }
    activeBytes -= shard.footprint
    idleBytes += shard.footprint
    let budget = bounds.maxIdleBytes ?? bounds.maxActiveBytes
    while idleBytes > budget, let oldest = idleRepeatable.first ?? idleNonRepeatable.first {
      guard idleRepeatable.count + idleNonRepeatable.count == 1 else {
        oldest.discard(isReleased: false)
        continue
      }
      let before = oldest.footprint
      oldest.discardSent(by: idleBytes - budget)
      idleBytes -= before - oldest.footprint
      return
    }
  }

  /// Marks an idle shard as active, because a coordinator is reading it again.
  func markActive(_ shard: ShardRun) {
    guard shard.isIdle else { return }
    dequeue(shard)
    idleBytes -= shard.footprint
    activeBytes += shard.footprint
  }
}
