package import Clockwork
import Messages

/// Handles nodes that are unreachable but whose process may still be alive. A shard on such a node waits for a grace
/// period (`--grace`) while the coordinator tries to re-attach to it (resume its result stream). This matters most for
/// non-repeatable tasks, which must not run twice and so cannot be sent elsewhere. They end `unknown` only once
/// the node must have stopped them (see `GraceMachine`). `transfers` holds the state of each shard in flight.
extension DispatchMachine {
  /// Whether gossip has declared the node dead, and shards are waiting for its return.
  package func awaitsReturn(of node: String) -> Bool { nodes[node]?.isUnreachable == true }

  /// Handles gossip declaring the node dead. Shards that are not worth waiting for are abandoned, so their tasks are
  /// queued again at once. The node stays in `nodes` while a shard waits for it.
  mutating func markUnreachable(_ name: String, at now: Instant, into effects: inout [Effect]) {
    let sent = sentShards(on: name)
    let awaited = sent.filter { isWorthWaiting(for: $0) }
    let givenUp = sent.filter { !awaited.contains($0) }
    rememberAbandoned(givenUp, on: name, at: now)
    // If no shard is worth waiting for, remove the node at once.
    guard !awaited.isEmpty else { return endLeave(of: name, into: &effects) }
    takeover.forget(name)
    nodes[name]?.isUnreachable = true
    reportNodeToScheduler(name)
    withdrawUnsent(from: name, into: &effects)
    for id in givenUp { abort(shard: id, .broken, "gossip has declared its node dead", into: &effects) }
    for id in awaited {
      notifyScheduler(.shardStranded(id))
      beginOutage(of: id, at: now, into: &effects)
    }
  }

  /// Handles a response from the node. Re-attach requests that began during the outage may hang for many seconds, so
  /// they are restarted.
  mutating func markReachable(_ name: String, into effects: inout [Effect]) {
    for wireID in abandoned.remove(of: name) { effects.append(.forget(wireID: wireID, node: name)) }
    guard awaitsReturn(of: name) else { return }
    nodes[name]?.isUnreachable = false
    for id in sentShards(on: name) where transfers[id]?.outage.deadline != nil { reattach(id, into: &effects) }
  }

  /// Starts the shard's grace period, unless it has already started. A shard that is not worth waiting for gets at most
  /// the default period.
  mutating func beginOutage(of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard let transfer = transfers[id], transfer.outage.deadline == nil else { return }
    let wait = isWorthWaiting(for: id) ? grace : min(grace, DispatchLimits.defaultGrace)
    if let deadline = transfers[id]?.outage.begin(at: now, grace: wait) { timers.add(deadline, .outageExpires(id)) }
    outages.insert(id)
    guard transfer.isInherited, !transfer.shard.unrepeatable.isEmpty else { return }
    effects.append(.readTimeout(transfer.shard))
    timers.add(now + DispatchLimits.rejoinTime, .outageExpires(id))
  }

  /// Moves a shard's outage to its next stage, and abandons the shard after the last. Each stage begins with a new try
  /// to re-attach.
  mutating func advanceOutage(of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard let transfer = transfers[id], let deadline = transfer.outage.deadline else {
      outages.remove(id)
      return
    }
    guard deadline <= now else {
      if transfer.outage.stage != .grace { scheduleCheck(of: id, by: deadline, at: now) }
      return abandonCancelledTasks(of: id, at: now, into: &effects)
    }
    if transfer.outage.stage == .grace, !scheduler.nonRepeatableTasks(in: id).isEmpty {
      notifyScheduler(.shardStranded(id))
      awaitStop(of: id, since: deadline, at: now)
      abandonCancelledTasks(of: id, at: now, into: &effects)
    } else if transfer.outage.stage != .lastTry {
      extendOutage(of: id, to: now + DispatchLimits.lastTryTimeout, as: .lastTry, at: now)
    } else {
      return abandon(id, "its node was unreachable for longer than --grace", at: now, into: &effects)
    }
    if transfers[id]?.isSent == true { reattach(id, into: &effects) }
  }

  private mutating func awaitStop(of id: ShardID, since graceEnd: Instant, at now: Instant) {
    guard let time = transfers[id]?.timeToStop else { return }
    extendOutage(of: id, to: graceEnd + (time - DispatchLimits.lastTryTimeout), as: .stopping(since: graceEnd), at: now)
  }

  private mutating func extendOutage(of id: ShardID, to deadline: Instant, as stage: Outage.Stage, at now: Instant) {
    transfers[id]?.outage.extend(to: deadline, as: stage)
    scheduleCheck(of: id, by: deadline, at: now)
  }

  /// Waits in steps, because a timer cannot be cancelled and should not outlive its outage by an hour.
  private mutating func scheduleCheck(of id: ShardID, by deadline: Instant, at now: Instant) {
    timers.add(min(deadline, now + DispatchLimits.outageCheckInterval), .outageExpires(id))
  }

  /// Shortens the wait for an inherited shard's extension, which is an hour until its tasks' timeouts are known.
  mutating func recordTimeout(_ timeout: Duration, of id: ShardID, at now: Instant) {
    transfers[id]?.longestTimeout = timeout
    if case .stopping(let graceEnd)? = transfers[id]?.outage.stage { awaitStop(of: id, since: graceEnd, at: now) }
  }

  /// Stops waiting for the tasks of an inherited shard that a client has cancelled. A node that is about to rejoin gets
  /// the time to do so, because it can stop them and knows their outcomes.
  mutating func abandonCancelledTasks(of id: ShardID, at now: Instant, into effects: inout [Effect]) {
    guard let transfer = transfers[id], transfer.isInherited, transfer.outage.deadline != nil,
      transfer.outage.beganAt + DispatchLimits.rejoinTime <= now
    else { return }
    let tasks = scheduler.nonRepeatableTasks(in: id)
    let cancelled = tasks.filter(\.isCancelled).map(\.index)
    guard !cancelled.isEmpty else { return }
    notifyScheduler(.tasksAbandoned(id, cancelled))
    if cancelled.count == tasks.count { abandon(id, "its tasks were cancelled", at: now, into: &effects) }
  }

  /// Ends the inherited shards of a silent node, whose extension cannot outlast its process.
  mutating func handleExit(of name: String, into effects: inout [Effect]) {
    for id in awaitedInheritedShards where transfers[id]?.shard.node == name {
      abort(shard: id, .died, "its node's process is gone", into: &effects)
    }
  }

  /// The nodes for which `Input.nodeExited` would end a wait. They get no request that could fail, or none that reaches
  /// them.
  package var nodesToProbe: Set<String> { Set(awaitedInheritedShards.compactMap { transfers[$0]?.shard.node }) }

  private var awaitedInheritedShards: [ShardID] {
    outages.filter { id in
      transfers[id].map { $0.isInherited && ($0.isUnseen || awaitsReturn(of: $0.shard.node)) } ?? false
    }.sorted { $0.slot < $1.slot }
  }

  /// Describes the silent node that the batch's non-repeatable tasks may wait for longest.
  ///
  /// - Parameter index: the only task to consider, if any.
  package func silentNode(of batch: UUIDv7, task index: Int? = nil) -> SilentNode? {
    let waits = outages.compactMap { id -> SilentNode? in
      guard let transfer = transfers[id], transfer.shard.batch == batch, let deadline = transfer.outage.deadline,
        case let tasks = scheduler.nonRepeatableTasks(in: id).count(where: { index == nil || $0.index == index }),
        tasks > 0
      else { return nil }
      let until =
        switch transfer.outage.stage {
        case .grace: deadline + transfer.timeToStop
        case .stopping: deadline + DispatchLimits.lastTryTimeout
        case .lastTry: deadline
        }
      return SilentNode(name: transfer.shard.node, tasks: tasks, until: until, awaitsExtension: transfer.isInherited)
    }
    guard var longest = waits.max(by: { ($0.until, $0.name) < ($1.until, $1.name) }) else { return nil }
    longest.tasks = waits.reduce(0) { $0 + ($1.name == longest.name ? $1.tasks : 0) }
    return longest
  }

  private mutating func abandon(_ id: ShardID, _ reason: String, at now: Instant, into effects: inout [Effect]) {
    guard let node = transfers[id]?.shard.node else { return }
    rememberAbandoned([id], on: node, at: now)
    // `leavesBy` is set only for a node that has left the cluster gracefully.
    abort(shard: id, nodes[node]?.leavesBy == nil ? .broken : .left, reason, into: &effects)
  }

  /// Remembers shards, so that their node can be asked to discard them if it returns while they may still run.
  private mutating func rememberAbandoned(_ shards: [ShardID], on node: String, at now: Instant) {
    let expiry = now + grace + GraceLimits.stopMargin + GraceLimits.extension(forTimeout: nil)
    abandoned.add(shards.compactMap { transfers[$0]?.wireID }, of: node, until: expiry, at: now)
  }

  private mutating func reattach(_ id: ShardID, into effects: inout [Effect]) {
    if transfers[id]?.hasActiveRequest == true { effects.append(.abortRequest(id)) }
    attach(id, into: &effects)
  }

  /// Whether abandoning the shard could cost a task its result. A non-repeatable task would end as `unknown`. A task
  /// that is suspected of crashing nodes would end as `rejected`, if one more lost node is enough to confirm the
  /// suspicion.
  func isWorthWaiting(for id: ShardID) -> Bool {
    transfers[id]?.shard.entries.contains { !$0.isRepeatable } == true || scheduler.isDecisiveTrial(id)
  }

  /// The shards that have been sent to the node and have not ended.
  private func sentShards(on node: String) -> [ShardID] {
    transfers.filter { $0.value.shard.node == node && $0.value.isSent }.keys.sorted { $0.slot < $1.slot }
  }
}
