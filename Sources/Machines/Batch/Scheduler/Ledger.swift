import Clockwork
import Messages

/// The scheduler's tables, and the task state transitions that must update several tables together. The ledger makes no
/// scheduling decisions.
///
/// - A **lane** is a FIFO queue of one batch's tasks that are scheduled alike.
/// - A **key** is a host or custom string by which tasks are rate limited and routed.
/// - A node's **gate** enforces those limits on the node.
/// - A node's **credit** is the number of additional tasks that it can be sent.
/// - A **copy** is a hedged duplicate of a slow task, sent to a second node.
/// - A **loss** is a node failure while the task was on that node. After repeated losses the task is a **suspect**.
/// - A **store** is a destination for downloads.
///
/// Swift copies all 1.7 KB of an `inout` ledger to call a non-mutating method, so the methods that run for each task
/// are inlined.
struct Ledger: Sendable {
  var batches = BatchTable()
  var nodes: NodeTable
  var keys = KeyTable()
  var shards = ShardTable(vacant: ShardState(batch: .none, node: .none, at: .zero))
  /// Detects nodes that cannot reach hosts that other nodes can reach.
  var outliers: OutlierDetector
  /// The nodes that are barred from some kinds of task, because they keep failing them.
  var suspensions = SuspensionTable()
  var failingTypes = FailingTypes()
  /// The stores that have failed on each node. Tasks that save to such a store avoid that node.
  var failedStores = FailedStores()
  /// Work that is deferred until the end of the current input.
  var agenda = Agenda()
  var timers = Timers<SchedulerTimer>()
  /// The time and the effects of the current input.
  var now = Instant.zero
  var effects: [Scheduler.Effect] = []

  init(seed: UInt64, ejectsNodes: Bool) {
    nodes = NodeTable(seed: seed)
    outliers = OutlierDetector(ejectsNodes: ejectsNodes)
  }

  // MARK: Reading

  /// Whether the task is outstanding in this shard, as its only attempt or as one of two copies.
  @inline(__always) func isOutstanding(_ index: Int, in shard: ShardID) -> Bool {
    let batch = shards[shard].batch
    guard shards[shard].remaining > 0, index >= 0, index < batches[batch].tasks.count else { return false }
    let task = batches[batch].tasks[index]
    guard task.state == .running else { return false }
    return task.shardSlot == shard.slot || task.isHedged && batches[batch].stragglers.copies[index] == shard
  }

  func outstanding(in shard: ShardID) -> [Int] {
    shards[shard].entries.lazy.map { Int($0.index) }.filter { isOutstanding($0, in: shard) }
  }

  func lane(of index: Int, in batch: BatchID) -> LaneRef {
    LaneRef(batch: batch, lane: batches[batch].tasks[index].lane)
  }

  func profile(of ref: LaneRef) -> LaneProfile { batches[ref.batch].profile(of: ref.lane) }

  @inline(__always) func target(of index: Int, in batch: BatchID) -> TaskTarget {
    batches[batch].lanes[batches[batch].tasks[index].lane.offset].target
  }

  /// Whether a store that the type saves to has failed on the node.
  func hasFailedStore(for type: TypeID, on node: NodeID) -> Bool {
    !failedStores.isEmpty(at: now) && failedStores.contains(anyOf: nodes[type].stores, on: node, at: now)
  }

  /// Returns the narrowest suspension that keeps tasks of this type, target and batch off the node, if there is one. A
  /// suspension bars a node from a class of tasks (its scope) that the node keeps failing.
  @inline(__always) func suspension(of node: NodeID, for type: TypeID, _ target: TaskTarget, in batch: BatchID)
    -> SuspensionScope?
  {
    suspensions.isEmpty ? nil : suspensions.narrowest(of: node, SuspensionScope(of: type, target, nodes), in: batch)
  }

  /// The shard of a running task's first copy.
  func shard(of task: TaskSlot) -> ShardID { shards.id(at: Int(task.shardSlot))! }

  // MARK: Nodes

  mutating func addNode(_ report: NodeReport) -> NodeID {
    let node = nodes.add(report)
    outliers.add(node)
    return node
  }

  mutating func removeNode(_ node: NodeID) {
    nodes.remove(node)
    outliers.remove(node, at: now)
    failedStores.remove(node)
  }

  /// Stops sending this task type to the node until the node's next status report.
  mutating func withdraw(_ type: TypeID, from node: NodeID) {
    guard nodes.node(node, runs: type) else { return }
    nodes.withdraw(type, from: node)
    agenda.add(.nodesChanged(opened: false))
  }

  // MARK: Queueing

  /// Queues a task that was running or in backoff.
  mutating func requeue(_ index: Int, in batch: BatchID, atFront: Bool) {
    if Abandonment.abandonIfNeeded(index, in: batch, &self) { return }
    batches[batch].move(index, to: .queued)
    guard batches[batch].isSuspect(index) else { return enqueue(index, in: batch, atFront: atFront) }
    batches[batch].losses.enqueue(index)
    agenda.add(.hasSuspects(batch))
  }

  /// Links a queued task into its lane.
  mutating func enqueue(_ index: Int, in batch: BatchID, atFront: Bool = false) {
    batches[batch].link(index, atFront: atFront)
    let ref = lane(of: index, in: batch)
    countQueued(1, in: ref)
    switch batches[batch].lanes[ref.lane.offset].state {
    case .idle: reroute(ref)
    case .ready: agenda.touchSharedQueues()
    case .pending, .unroutable, .parked: break
    }
  }

  /// Asks `Router` to decide where the lane waits next, or marks the lane idle if it is empty. The lane must not be in
  /// a run queue (waiting for a node) or in a key's wait queue.
  mutating func reroute(_ ref: LaneRef) {
    let isEmpty = batches[ref.batch].lanes[ref.lane.offset].count == 0
    batches[ref.batch].setState(isEmpty ? .idle : .pending, of: ref.lane)
    if !isEmpty { agenda.route(ref) }
  }

  /// Adjusts the number of queued tasks of the lane's key. Only a batch's first `maxLanesCounted` lanes are counted,
  /// because with a million hosts the counters would use more memory than the batch.
  mutating func countQueued(_ tasks: Int, in ref: LaneRef) {
    let lane = batches[ref.batch].lanes[ref.lane.offset]
    guard tasks != 0, ref.lane.offset < SchedulerLimits.maxLanesCounted, let subject = lane.target.effectiveKey else {
      return
    }
    let key = keys.open(subject)
    keys.countQueued(tasks, of: key)
    // A key is only a hash, so it remembers an example task from which its name can be read.
    if tasks > 0 { keys.setExample(Int(lane.head), in: ref.batch, of: key) } else { keys.markChanged(key) }
  }

  // MARK: Sending

  /// Creates an empty shard. The caller fills it with `assign`, and then calls `commit`.
  mutating func openShard(of batch: BatchID, on node: NodeID) -> ShardID {
    shards.insert(ShardState(batch: batch, node: node, process: nodes[node].process, at: now))
  }

  /// Moves the first tasks of a lane into a shard.
  mutating func assign(_ number: Int, from ref: LaneRef, to shard: ShardID, into entries: inout [Shard.Entry]) {
    let profile = profile(of: ref)
    let node = shards[shard].node
    let first = entries.count
    let stage = initialStage(profile, on: node)
    batches[ref.batch].start(
      number, from: ref.lane, in: shard, stage, typeIsRepeatable: nodes[profile.type].isRepeatable, into: &entries)
    if !batches[ref.batch].losses.isEmpty {
      // Each node counts its tasks that have losses, to judge which task is to blame if the node crashes.
      nodes[node].crashes.mark(entries[first...].count { batches[ref.batch].tasks[Int($0.index)].hasLosses })
    }
    let key = enter(Transition(tasks: number, from: nil, to: stage), profile, shard, last: entries[entries.count - 1])
    if let key, ref.lane.offset < SchedulerLimits.maxLanesCounted { keys.countQueued(-number, of: key) }
  }

  /// Moves a suspect, which is in no lane, into a shard.
  mutating func assign(suspect index: Int, to shard: ShardID) -> Shard.Entry {
    let batch = shards[shard].batch
    let node = shards[shard].node
    let profile = profile(of: lane(of: index, in: batch))
    let stage = initialStage(profile, on: node)
    let entry = batches[batch].start(index, in: shard, stage, typeIsRepeatable: nodes[profile.type].isRepeatable)
    nodes[node].crashes.mark(1)
    enter(Transition(from: nil, to: stage), profile, shard, last: entry)
    return entry
  }

  /// Adds a copy of a running task to a shard. The copy counts as started immediately.
  mutating func assign(copyOf entry: Shard.Entry, to shard: ShardID) {
    let batch = shards[shard].batch
    batches[batch].addCopy(of: Int(entry.index), in: shard)
    enter(Transition(from: nil, to: .started), profile(of: lane(of: Int(entry.index), in: batch)), shard, last: entry)
  }

  /// Records that a task is in a shard that an earlier coordinator sent.
  ///
  /// - Returns: nil if the task already has a result, or is in another shard.
  mutating func assign(adopted index: Int, to shard: ShardID) -> Shard.Entry? {
    let batch = shards[shard].batch
    guard batches[batch].tasks.indices.contains(index) else { return nil }
    let profile = profile(of: lane(of: index, in: batch))
    guard batches[batch].adopt(index, in: shard, typeIsRepeatable: nodes[profile.type].isRepeatable) else { return nil }
    let task = batches[batch].tasks[index]
    if task.hasLosses { nodes[shards[shard].node].crashes.mark(1) }
    if let key = apply(Transition(from: nil, to: .sent), profile, shard) {
      keys.setExample(index, in: batch, of: key)
      if let limit = profile.limit { keys[key].limiter.assumeStart(limit, at: now) }
    }
    return Shard.Entry(index: UInt32(index), attempt: task.attempts + 1, isRepeatable: task.isRepeatable)
  }

  /// Finalizes a shard that `openShard` created, and counts it against its node.
  ///
  /// - Returns: nil for an empty shard, which is discarded.
  mutating func commit(_ shard: ShardID, _ entries: [Shard.Entry]) -> Shard? {
    guard !entries.isEmpty else {
      shards.remove(shard)
      return nil
    }
    let node = shards[shard].node
    nodes[node].shardOpened(tasks: entries.count, at: now)
    shards[shard].fill(entries, window: nodes[node].window.mark)
    return Shard(id: shard, node: nodes[node].name, batch: batches[shards[shard].batch].id, entries: entries)
  }

  /// A task that needs only a free slot on its node counts as started immediately. Other tasks wait for the node to
  /// report their start: those with a key or host, flows (sequences of requests), and those that run in a worker
  /// process.
  private func initialStage(_ profile: LaneProfile, on node: NodeID) -> Stage {
    profile.target != .none || nodes[profile.type].isFlow || nodes[node].isWorker(nodes[profile.type].name)
      ? .sent : .started
  }

  /// Counts tasks that enter a shard, and charges them to their key's limit. `last` is the last of those tasks.
  @discardableResult
  private mutating func enter(
    _ transition: Transition, _ profile: LaneProfile, _ shard: ShardID, last: Shard.Entry
  ) -> KeyID? {
    guard let key = apply(transition, profile, shard) else { return nil }
    let batch = shards[shard].batch
    keys.setExample(Int(last.index), in: batch, of: key)
    guard let limit = profile.limit else { return key }
    keys[key].limiter.charge(transition.tasks, limit, at: now)
    // Journal the interval of a slow rate limit, so that a restarted coordinator still obeys it.
    if let rate = limit.ratePerSecond, case let interval = Duration(secondsClamped: 1 / rate),
      interval >= SchedulerLimits.minJournaledInterval, let start = keys[key].limiter.lastStart
    {
      // The record is a pause of the key that lasts until the limit allows the next start.
      let pause = KeyPause(
        batch: batches[batch].id, index: Int(last.index), key: profile.target.effectiveKey, until: start + interval,
        interval: interval)
      effects.append(.keyPaused(pause))
    }
    return key
  }

  // MARK: On the node

  /// Records a task's progress on its node (sent, waiting there, or started). Ignored while the task has a copy.
  mutating func setStage(_ stage: Stage, of index: Int, in shard: ShardID) {
    let batch = shards[shard].batch
    let task = batches[batch].tasks[index]
    guard task.stage != stage, !task.isHedged else { return }
    batches[batch].setStage(stage, of: index)
    apply(Transition(from: task.stage, to: stage), batches[batch].profile(of: task.lane), shard)
    if stage == .started { shards[shard].started(index, at: now) }
  }

  /// Removes an outstanding task from its node's accounting. The caller then ends the task, queues it, or drops this
  /// copy.
  ///
  /// - Parameter milliseconds: the duration of the attempt, if it is representative of such tasks.
  mutating func release(_ index: Int, from shard: ShardID, milliseconds: Double? = nil, isFailure: Bool = false) {
    let batch = shards[shard].batch
    let node = shards[shard].node
    let task = batches[batch].tasks[index]
    let transition = Transition(from: task.stage, to: nil, milliseconds: milliseconds, isFailure: isFailure)
    nodes[node].taskLeft(wasAcknowledged: shards[shard].isAcknowledged)
    if task.hasLosses { nodes[node].crashes.mark(-1) }
    // Fast path: there are no counts per key or per worker to update.
    if batches[batch].lanes[task.lane.offset].target == .none, !nodes[node].hasWorkers {
      shards[shard].apply(transition)
    } else {
      apply(transition, batches[batch].profile(of: task.lane), shard)
    }
  }

  /// Releases a task whose result is no longer wanted from this shard, and has the node cancel it.
  mutating func abandon(_ index: Int, in shard: ShardID) {
    release(index, from: shard)
    if shards[shard].isTransmitted { batches[shards[shard].batch].markActed(index) }
    agenda.touch(shards[shard].node)
    agenda.cancel(index, in: shard)
  }

  /// Refunds the rate limit charge of a task that its node's gate never started.
  mutating func refund(_ index: Int, of shard: ShardID) {
    let profile = profile(of: lane(of: index, in: shards[shard].batch))
    guard let limit = profile.limit, let key = profile.target.effectiveKey.flatMap(keys.id(of:)) else { return }
    keys[key].limiter.refund(limit, at: now)
  }

  /// Updates the counts of the shard, of the node's workers and of the key. A `Transition` describes tasks that enter a
  /// node, leave it or change their `Stage` (sent, waiting on the node, or started). Returns the key, if the tasks have
  /// one.
  @discardableResult
  private mutating func apply(_ transition: Transition, _ profile: LaneProfile, _ shard: ShardID) -> KeyID? {
    let node = shards[shard].node
    shards[shard].apply(transition)
    if nodes[node].hasWorkers, case let type = nodes[profile.type].name {
      nodes[node].apply(transition, toWorker: type)
    }
    return keys.apply(transition, profile, on: node, at: now)
  }

  // MARK: Failed attempts

  /// Emits an effect that reports a failed attempt. This does not change the task's state.
  mutating func reportFailure(
    _ index: Int, of shard: ShardID, _ attemptResult: AttemptResult?, _ error: ArraySlice<UInt8>
  ) {
    let failed = FailedAttempt(index, of: shard, attempt: nil, attemptResult, error, self)
    effects.append(.attemptFailed(failed))
  }

  /// Like `reportFailure`, but also increments the batch's `retried` count.
  mutating func reportRetry(
    _ index: Int, of shard: ShardID, attempt: Int? = nil, _ attemptResult: AttemptResult?, _ error: ArraySlice<UInt8>
  ) {
    let failed = FailedAttempt(index, of: shard, attempt: attempt, attemptResult, error, self)
    batches[shards[shard].batch].countRetry()
    effects.append(.attemptFailed(failed))
  }

  // MARK: Ending

  /// Ends a task that was released from the shard.
  mutating func finish(
    _ index: Int, of shard: ShardID, _ status: TaskState, _ detail: TaskEnd.Detail, _ attemptResult: AttemptResult?
  ) {
    batches[shards[shard].batch].move(index, to: status)
    effects.append(.taskEnded(result(index, of: shard, status, detail, attemptResult)))
  }

  /// Builds a task's final result.
  ///
  /// - Parameter uncounted: attempts that the task has made, but that `TaskSlot.attempts` does not include.
  @inline(__always) func result(
    _ index: Int, of shard: ShardID, _ status: TaskState, _ detail: TaskEnd.Detail, _ attemptResult: AttemptResult?,
    uncounted: Int = 0
  ) -> TaskEnd {
    // Field by field, because a copy of the shard would retain its entries.
    let batch = shards[shard].batch
    let node = shards[shard].node
    let shardSentAt = shards[shard].timeOrigin
    let task = batches[batch].tasks[index]
    let arrival = batches[batch].arrivals[index]
    return TaskEnd(
      batch: batches[batch].id, index: index, status: status, detail: detail,
      node: attemptResult?.isLostTask == true ? nil : nodes[node].name, attempts: Int(task.attempts) + uncounted,
      mayHaveActed: task.mayHaveActed, arrivalMilliseconds: arrival,
      queuedMilliseconds: (shardSentAt - batches[batch].instant(arrival)).inMilliseconds
        + (attemptResult?.startedMilliseconds ?? 0),
      durationMilliseconds: attemptResult?.durationMilliseconds ?? (now - shardSentAt).inMilliseconds,
      target: batches[batch].lanes[task.lane.offset].target, lateMilliseconds: attemptResult?.lateMilliseconds,
      additions: status == .ok ? attemptResult?.additions : nil, worker: attemptResult?.worker,
      warnings: attemptResult?.warnings)
  }

  /// Emits the error results of tasks that were denied access (such as HTTP 401). These results were withheld in case
  /// the batch's credentials were wrong (see `DenialStreak`). Tasks that have ended in the meantime are skipped.
  mutating func finishDenied(in batch: BatchID) {
    for result in batches[batch].denials.takeWithheld() where batches[batch].tasks[result.index].state == .backoff {
      batches[batch].move(result.index, to: .error)
      effects.append(.taskEnded(result))
    }
  }

  /// Cancels a task that is not on any node.
  mutating func cancelWaiting(_ index: Int, in batch: BatchID, _ detail: TaskEnd.Detail) {
    let task = batches[batch].tasks[index]
    let arrival = batches[batch].arrivals[index]
    batches[batch].move(index, to: .cancelled)
    effects.append(
      .taskEnded(
        TaskEnd(
          batch: batches[batch].id, index: index, status: .cancelled, detail: detail, attempts: Int(task.attempts),
          mayHaveActed: task.mayHaveActed, arrivalMilliseconds: arrival,
          queuedMilliseconds: (now - batches[batch].instant(arrival)).inMilliseconds)))
  }

  /// Reports the end of the batch and removes it, if every task has a result and no more tasks can be added.
  mutating func endIfDone(_ batch: BatchID) {
    guard batches.contains(batch) else { return }
    if batches[batch].hasOnlyDeniedTasksLeft { finishDenied(in: batch) }
    guard batches[batch].hasEnded else { return }
    effects.append(.batchEnded(batches[batch].id, BatchProgress(batch, in: self)))
    for constraint in batches[batch].types.compactMap({ nodes.release($0.type) }) {
      agenda.add(.lastBatchEnded(constraint, errors: batches[batch].counts.error))
    }
    batches.remove(batch)
    agenda.add(.retired(batch))
  }

  // MARK: Wakeups

  /// Makes dispatch reconsider the node after a change to something other than its credit.
  mutating func recheck(_ node: NodeID) {
    nodes[node].linger.recheck()
    agenda.touch(node)
  }

  /// Stops sending shards to the node for a while, after a shard broke or was refused.
  mutating func backOff(_ node: NodeID, atLeast minimum: Duration = .zero) {
    nodes[node].backOff(atLeast: minimum, at: now)
    timers.add(nodes[node].backoffUntil, .node(node))
    // Other nodes may now take over this node's queued tasks.
    agenda.touchAllNodes()
  }

  /// Sets a timer to check again, at `due`, the lanes that are blocked on the key.
  mutating func wake(_ key: KeyID, at due: Instant) {
    if keys[key].setAlarm(due, at: now) { timers.add(due, .key(key)) }
  }

  /// Sets the timer for the batch's next delay, retry or deadline.
  ///
  /// - Parameter earliest: postpones the timer, so that the event loop can run between two slices of due tasks.
  mutating func arm(_ kind: BatchSchedule.Kind, of batch: BatchID, notBefore earliest: Instant = .zero) {
    let addedAt = batches[batch].addedAt
    guard let due = batches[batch].schedule[kind].arm(origin: addedAt, notBefore: earliest) else { return }
    timers.add(due, .scheduled(batch, kind))
  }

  /// Pauses a key for a `Retry-After`.
  ///
  /// - Returns: whether the key was not paused before.
  @discardableResult
  mutating func pause(_ key: TaskKey, until end: Instant) -> Bool {
    let end = min(end, now + SchedulerLimits.pauseCap)
    guard end > now else { return false }
    let id = keys.open(key)
    let wasPaused = keys[id].pausedUntil > now
    if keys[id].pause(until: end) { keys.markChanged(id) }
    return !wasPaused
  }

  /// Restores a long rate limit interval that an earlier coordinator started, and that lasts until `end`.
  mutating func restorePace(of key: TaskKey, until end: Instant, _ interval: Duration) {
    guard end > now else { return }
    let id = keys.open(key)
    keys[id].limiter.inherit(RateDebt(lastStart: end + (.zero - interval), settledAt: end))
    keys.markChanged(id)
  }

  @inline(__always) func isPaused(_ target: TaskTarget) -> Bool {
    target.key.flatMap(keys.id(of:)).map { keys[$0].pausedUntil > now } ?? false
  }
}
