import Clockwork
import Messages

/// Implements hedged requests (Dean, Barroso, "The tail at scale", 2013). When a batch has nothing left to send, a
/// repeatable task (one that is safe to run twice) is also started on a second node once it has been outstanding for
/// three times the batch's 99th percentile latency.
///
/// The two copies count as one attempt. The first value becomes the result, and the other copy is canceled. If a copy
/// ends in any other way, the other copy continues and decides the attempt. Both copies count against the task's rate
/// and concurrency limits.
///
/// A scan looks through a batch's running tasks for slow ones (stragglers), and sends their copies. A node's credit is
/// the number of tasks that it may be sent right now. The `Ledger` holds the scheduler's tables.
struct Hedger: Sendable {
  /// A node that gets copies in the current scan.
  private struct Destination {
    let node: NodeID
    var credit: Int
    /// The shard that collects the copies for this node; nil until the first copy.
    var shard: ShardID?
    var entries: [Shard.Entry] = []
  }

  /// Batches whose timers have fired. They are scanned after the scheduler has sent the queued tasks (dispatch).
  private var batchesToScan: [BatchID] = []
  /// Batches for which the last scan found no node that could take a copy.
  private var blocked: Set<BatchID> = []
  /// The total number of copies sent.
  private(set) var total = 0

  /// Sets a timer for when the batch's oldest attempt becomes eligible for hedging.
  mutating func watch(_ batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.batches.contains(batch), !ledger.batches[batch].stragglers.isArmed, ledger.batches[batch].mayHedge,
      let hedgeDelay = ledger.batches[batch].stragglers.hedgeDelay
    else { return }
    guard ledger.nodes.ids.count > 1 else {
      blocked.insert(batch)
      return
    }
    guard let oldest = ledger.shards.running(of: batch).first else { return }
    arm(batch, ledger.shards[oldest].sentAt + hedgeDelay, &ledger)
  }

  mutating func timerFired(for batch: BatchID) { batchesToScan.append(batch) }

  mutating func forget(_ batch: BatchID) { if !blocked.isEmpty { blocked.remove(batch) } }

  /// Schedules a scan of the blocked batches. Call this when a node may have gained credit.
  mutating func unblock(_ ledger: inout Ledger) {
    guard !blocked.isEmpty else { return }
    for batch in exchange(&blocked, with: []).sorted(by: { $0.slot < $1.slot }) where ledger.batches.contains(batch) {
      arm(batch, ledger.now, &ledger)
    }
  }

  /// Sends copies for the batches whose timers have fired. It runs after dispatch, so no queued task needs the
  /// remaining credit.
  ///
  /// - Parameter isFull: whether the storage for results is full, in which case nothing is sent.
  mutating func sendCopies(isFull: Bool, _ ledger: inout Ledger) {
    for batch in exchange(&batchesToScan, with: []) where ledger.batches.contains(batch) {
      ledger.batches[batch].stragglers.timerFired()
      guard ledger.batches[batch].mayHedge, !ledger.batches[batch].isSuspended else { continue }
      scan(batch, isFull ? [] : destinations(ledger), &ledger)
    }
  }

  /// Sets a timer to scan the batch at `due`, if the batch needs a new timer.
  private func arm(_ batch: BatchID, _ due: Instant, _ ledger: inout Ledger) {
    if let due = ledger.batches[batch].stragglers.arm(for: due, at: ledger.now) {
      ledger.timers.add(due, .stragglers(batch))
    }
  }

  /// Sends copies of the batch's stragglers, oldest shard first, and sets a timer for the first shard that is not yet
  /// old enough.
  private mutating func scan(_ batch: BatchID, _ destinations: consuming [Destination], _ ledger: inout Ledger) {
    guard let hedgeDelay = ledger.batches[batch].stragglers.hedgeDelay else { return }
    ledger.batches[batch].stragglers.scanned(at: ledger.now)
    var destinations = destinations
    var isBlocked = destinations.isEmpty
    let limit = max(SchedulerLimits.minHedgeLimit, ledger.batches[batch].tasks.count / SchedulerLimits.tasksPerHedge)
    for shard in ledger.shards.running(of: batch) where !destinations.isEmpty {
      let node = ledger.shards[shard].node
      let due = ledger.shards[shard].sentAt + hedgeDelay
      guard due <= ledger.now else {
        arm(batch, due, &ledger)
        break
      }
      for entry in ledger.shards[shard].entries where isHedgeable(Int(entry.index), in: shard, ledger) {
        guard ledger.batches[batch].stragglers.copies.count < limit else { break }
        guard let chosen = choose(among: destinations, for: Int(entry.index), of: shard, ledger) else {
          isBlocked = true
          // Try the shard's next task only if another node still has credit.
          if destinations.contains(where: { $0.credit > 0 && $0.node != node }) { continue } else { break }
        }
        let copyShard = destinations[chosen].shard ?? ledger.openShard(of: batch, on: destinations[chosen].node)
        ledger.assign(copyOf: entry, to: copyShard)
        destinations[chosen].entries.append(entry)
        destinations[chosen].shard = copyShard
        destinations[chosen].credit -= 1
      }
    }
    for destination in destinations {
      guard let shard = destination.shard, let sent = ledger.commit(shard, destination.entries) else { continue }
      total += sent.entries.count
      ledger.effects.append(.send(sent))
    }
    if isBlocked { blocked.insert(batch) }
  }

  /// Whether the task may get a copy. Tasks that were on a node that went down, or that have timed out before, are not
  /// hedged, because a copy would probably cause the same failure.
  private func isHedgeable(_ index: Int, in shard: ShardID, _ ledger: borrowing Ledger) -> Bool {
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[index]
    return task.state == .running && task.shardSlot == shard.slot && task.stage == .started && task.isRepeatable
      && !task.isHedged && !task.wasHedged && !task.forbidsHedging && !task.hasLosses && !task.isOverdue
      && (!task.followsType || ledger.nodes[ledger.batches[batch].type(of: task.lane)].isRepeatable)
  }

  /// Returns the nodes with the most credit, not counting the part that is reserved for small batches.
  private func destinations(_ ledger: borrowing Ledger) -> [Destination] {
    var destinations: [Destination] = []
    for node in ledger.nodes.ids where ledger.nodes[node].acceptsShards(at: ledger.now) {
      let credit = ledger.nodes[node].credit - ledger.nodes[node].reserve
      if credit > 0 { destinations.append(Destination(node: node, credit: min(credit, SchedulerLimits.maxShardTasks))) }
    }
    // Sort by descending credit, and then by ascending slot.
    destinations.sort { ($0.credit, $1.node.slot) > ($1.credit, $0.node.slot) }
    return Array(destinations.prefix(SchedulerLimits.maxHedgeDestinations))
  }

  /// Returns the offset of the destination with the most credit that may run the task, other than the shard's own node.
  private func choose(among destinations: [Destination], for index: Int, of shard: ShardID, _ ledger: borrowing Ledger)
    -> Int?
  {
    let admission = Admission(index, in: ledger.shards[shard].batch, waiting: 1, ledger)
    var best: Int?
    for (offset, destination) in destinations.enumerated()
    // Consider only a destination with more credit than the best one so far, or with any credit if there is none yet.
    where destination.credit > best.map({ destinations[$0].credit }) ?? 0 {
      guard destination.node != ledger.shards[shard].node,
        admission.admitsOne(on: destination.node, sendsAhead: false, ledger)
      else { continue }
      best = offset
    }
    return best
  }
}
