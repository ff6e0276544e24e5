import Clockwork
import Messages

/// Recalls held tasks (tasks that a node has accepted but not started), which means asking the node to return them.
///
/// A held task is recalled in these cases:
/// - The task is being canceled, or its batch is paused.
/// - Its key (the host or custom name by which it is rate-limited) is paused by a `Retry-After` that the node's gate
///   (its rate and concurrency limiter) does not know about.
/// - Its host was routed away from the node, its download store has failed on the node, or the node was taken out of
///   service (ejected or suspended).
/// - Far more tasks wait for a worker process or a connection than can start soon, because tasks have become slower.
/// - The task has no key, and waits for a worker process while another node has an idle one.
///
/// The first three cases apply at once. The last two are checked in a review, which examines the queues on nodes after
/// a short delay. The `Ledger` holds the scheduler's tables.
///
/// Other tasks that wait for DNS or for their limit are not recalled, because they would wait just as long on another
/// node.
struct Recaller: Sendable {
  /// The shards that the next review examines, because they have tasks that wait for a worker or a connection.
  private var shardsWithQueuedTasks: Set<ShardID> = []
  /// Whether the timer for a review is set.
  private var isReviewPending = false

  // MARK: Pauses

  /// Recalls the tasks in a node's report of held tasks that must not stay on the node, and schedules a review if
  /// needed.
  mutating func inspect(_ held: [HeldTask], of shard: ShardID, _ ledger: inout Ledger) {
    guard !held.isEmpty, ledger.shards[shard].remaining > 0 else { return }
    let batch = ledger.shards[shard].batch
    var tasks: [Int] = []
    for task in held where ledger.isOutstanding(task.index, in: shard) {
      // A task that is held for `.backoff` already waits out the pause at the node's gate.
      let isPaused = task.reason != .backoff && ledger.isPaused(ledger.target(of: task.index, in: batch))
      let isCancelled = ledger.batches[batch].cancellation(of: task.index) == .ifQueued
      if isPaused || isCancelled || ledger.batches[batch].isPaused || mustLeave(task.index, shard, ledger) {
        tasks.append(task.index)
      }
    }
    recall(tasks, from: shard, &ledger)
    guard held.contains(where: { $0.reason == .capacity || $0.reason == .connection }) else { return }
    shardsWithQueuedTasks.insert(shard)
    scheduleReview(&ledger)
  }

  func batchPaused(_ batch: BatchID, _ ledger: inout Ledger) {
    guard ledger.batches[batch].held.total > 0 else { return }
    for shard in ledger.shards.running(of: batch) { recall(ledger.outstanding(in: shard), from: shard, &ledger) }
  }

  /// Recalls the held tasks of a key that a `Retry-After` has just paused.
  ///
  /// - Parameter source: the node that received the `Retry-After`. Its gate delays HTTP tasks without a recall.
  func keyPaused(_ key: TaskKey, by source: NodeID, _ ledger: inout Ledger) {
    guard let id = ledger.keys.id(of: key), ledger.keys.activity(of: id).occupancy.held > 0 else { return }
    // If all of the key's tasks are HTTP tasks on the source node, its gate delays them all, so nothing is recalled.
    let isOnlyOnSource = ledger.keys[id].isConfined(
      to: source, outstanding: ledger.keys.activity(of: id).occupancy.outstanding)
    if isOnlyOnSource, ledger.nodes.contains(source) { return }
    for shard in ledger.shards.ids where ledger.shards[shard].unstarted > 0 {
      let gateKnowsPause = ledger.shards[shard].node == source
      let tasks = ledger.outstanding(in: shard).filter {
        let target = ledger.target(of: $0, in: ledger.shards[shard].batch)
        return target.key == key && !(gateKnowsPause && target.host != nil)
      }
      recall(tasks, from: shard, &ledger)
    }
  }

  // MARK: Broken nodes

  /// Recalls the held tasks that must leave these nodes. This includes tasks that wait at a gate, because they count
  /// against the limit that another node needs in order to run them.
  func evacuate(_ nodes: Set<NodeID>, _ ledger: inout Ledger) {
    for shard in ledger.shards.ids where ledger.shards[shard].unstarted > 0 && nodes.contains(ledger.shards[shard].node)
    {
      recall(ledger.outstanding(in: shard).filter { mustLeave($0, shard, ledger) }, from: shard, &ledger)
    }
  }

  /// Whether a held task must move to another node. A task that waits for DNS does not move along with its host,
  /// because an unresponsive name would then time out on one node after another.
  @inline(__always) private func mustLeave(_ index: Int, _ shard: ShardID, _ ledger: borrowing Ledger) -> Bool {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    let task = ledger.batches[batch].tasks[index]
    guard let reason = task.stage.holdReason, !ledger.shards[shard].isProbe else { return false }
    let host = reason == .dns ? nil : ledger.batches[batch].lanes[task.lane.offset].host
    let type = ledger.batches[batch].type(of: task.lane)
    // The task may have to leave if the node is ejected, the task's host was routed away from the node, its download
    // store has failed there, or the node is suspended for such tasks. The last line then checks that routing would not
    // send the task back to this node.
    guard
      ledger.outliers.isEjected(node) || host.flatMap({ ledger.outliers.move(of: $0, at: ledger.now)?.avoided }) == node
        || ledger.hasFailedStore(for: type, on: node)
        || ledger.suspension(of: node, for: type, ledger.target(of: index, in: batch), in: batch) != nil
    else { return false }
    return !Admission(index, in: batch, waiting: 1, ledger).preference.permits(node, ledger)
  }

  // MARK: Queues on nodes

  /// Sets the timer for a review. Call this when worker processes or connections may have become free. One review
  /// covers all calls that are made before its timer fires.
  mutating func scheduleReview(_ ledger: inout Ledger) {
    guard !isReviewPending, !shardsWithQueuedTasks.isEmpty else { return }
    isReviewPending = true
    ledger.timers.add(ledger.now + SchedulerLimits.maxHoldTime, .review)
  }

  /// Recalls tasks from overlong queues on nodes. If `mayMove` is true, it also recalls tasks that another node could
  /// start at once. It runs after dispatch, so no queued task needs the free slots.
  mutating func review(mayMove: Bool, _ ledger: inout Ledger) {
    isReviewPending = false
    // Both are computed on first use, and count down as tasks are recalled.
    var surplus = [Resource: Int]()
    var freeSlots = [Demand: Int]()
    let shards = shardsWithQueuedTasks.filter { ledger.shards.contains($0) && ledger.shards[$0].unstarted > 0 }
    shardsWithQueuedTasks = shards
    // Visit the newest shard first, because its tasks would be the last to start.
    for shard in shards.sorted(by: { (ledger.shards[$0].sentAt, $0.slot) > (ledger.shards[$1].sentAt, $1.slot) }) {
      let batch = ledger.shards[shard].batch
      let waiting = ledger.outstanding(in: shard).filter {
        let stage = ledger.batches[batch].tasks[$0].stage
        return (stage == .held(.capacity) || stage == .held(.connection)) && !ledger.shards[shard].isRecalled($0)
      }
      if ledger.now - ledger.shards[shard].sentAt >= SchedulerLimits.maxHoldTime {
        recall(shed(waiting, of: shard, &surplus, &ledger), from: shard, &ledger)
      } else if !waiting.isEmpty {
        scheduleReview(&ledger)
      }
      guard mayMove, !ledger.batches[batch].isSuspended else { continue }
      let notRecalled = waiting.filter { !ledger.shards[shard].isRecalled($0) }
      recall(movable(notRecalled, of: shard, &freeSlots, &ledger), from: shard, &ledger)
    }
  }

  /// Something that tasks queue for on a node: the processes of one worker type, or the connections to one host and
  /// port.
  private struct Resource: Hashable {
    let node: NodeID
    let name: TaskKey
    let port: UInt16
  }

  /// Identifies a class of tasks that can run on the same set of nodes.
  private struct Demand: Hashable {
    let type: TypeID
    /// The tasks' batch, if a node has failed to load that batch's uploaded code and so cannot run them. It is `.none`
    /// for all other batches, which can use the same nodes.
    let batch: BatchID
  }

  /// Returns the waiting tasks that exceed the target length of their queue on the node, chosen from the end of the
  /// queue.
  private func shed(_ waiting: [Int], of shard: ShardID, _ surplus: inout [Resource: Int], _ ledger: inout Ledger)
    -> [Int]
  {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    let wait = ledger.now - ledger.shards[shard].sentAt
    return waiting.reversed().filter { index in
      let profile = ledger.profile(of: ledger.lane(of: index, in: batch))
      // A flow (a sequence of requests) needs a connection only intermittently, so flows are not recalled.
      guard !ledger.nodes[profile.type].isFlow else { return false }
      let resource = Resource(
        node: node, name: profile.target.host ?? ledger.nodes[profile.type].name, port: profile.port)
      let excess =
        surplus[resource] ?? shedSurplus(of: resource, isHost: profile.target.host != nil, after: wait, &ledger)
      surplus[resource] = excess - 1
      return excess > 0
    }.reversed()
  }

  /// Returns how many tasks to recall from the resource's queue.
  private func shedSurplus(of resource: Resource, isHost: Bool, after wait: Duration, _ ledger: inout Ledger) -> Int {
    guard isHost else { return ledger.nodes[resource.node].shedSurplus(ofWorker: resource.name, after: wait) }
    guard let slots = ledger.nodes[resource.node].report.connectionsPerHost, let key = ledger.keys.id(of: resource.name)
    else { return 0 }
    return ledger.keys[key].withBacklog(on: resource.node, port: resource.port) {
      $0.shedSurplus(slots: slots, initialQueue: 0, after: wait)
    }
  }

  /// Returns the tasks that wait for a worker process and that another node could start at once.
  private func movable(_ waiting: [Int], of shard: ShardID, _ freeSlots: inout [Demand: Int], _ ledger: inout Ledger)
    -> [Int]
  {
    let batch = ledger.shards[shard].batch
    let node = ledger.shards[shard].node
    guard ledger.nodes[node].hasWorkers else { return [] }
    return waiting.filter { index in
      let profile = ledger.profile(of: ledger.lane(of: index, in: batch))
      let name = ledger.nodes[profile.type].name
      // A negative number of free slots means that tasks are queued for the worker.
      guard profile.target.key == nil, ledger.nodes[node].freeWorkerSlots(for: name) < 0 else { return false }
      // A node that cannot load a batch's uploaded code is suspended for that batch alone. Such a batch has fewer
      // eligible nodes, so its free slots are counted separately.
      let program = SuspensionScope.program(batch, type: ledger.nodes[profile.type].constraint.type)
      let demand = Demand(type: profile.type, batch: ledger.suspensions.count(for: program) > 0 ? batch : .none)
      // The number of tasks that the eligible nodes could start at once.
      let available =
        freeSlots[demand]
        ?? ledger.nodes[profile.type].nodes.filter {
          ledger.nodes[$0].acceptsShards(at: ledger.now)
            && NodePreference(profile.type, of: batch, ledger).permits($0, ledger)
        }
        .reduce(0) { $0 + max(0, min(ledger.nodes[$1].credit, ledger.nodes[$1].freeWorkerSlots(for: name))) }
      freeSlots[demand] = available - 1
      // Keep the node from being sent more tasks than its workers can start.
      if available > 0 { ledger.nodes[node].refuseQueue(ofWorker: name) }
      return available > 0
    }
  }

  /// Recalls the candidates that the node has reported as held and that have not been recalled yet.
  func recall(_ candidates: [Int], from shard: ShardID, _ ledger: inout Ledger) {
    let batch = ledger.shards[shard].batch
    guard !candidates.isEmpty, !ledger.batches[batch].isCancelled else { return }
    let tasks = candidates.filter {
      ledger.batches[batch].tasks[$0].stage.holdReason != nil && !ledger.shards[shard].isRecalled($0)
    }
    guard !tasks.isEmpty else { return }
    ledger.shards[shard].recall(tasks)
    // Reverse the order, because each returned task is inserted at the front of its queue.
    ledger.effects.append(.recall(shard, node: ledger.nodes[ledger.shards[shard].node].name, tasks.reversed()))
  }
}
