import Clockwork

/// Identifies a run queue. Each task type has one shared queue that any node may serve, and one queue per home (the
/// preferred node for a key or host).
struct QueueID: Hashable, Sendable {
  let type: TypeID
  /// `.none` for the shared queue.
  let home: NodeID
}

/// The lanes (queues of one batch's similar tasks) that are ready to be sent and only wait for node capacity.
///
/// Batches share the nodes by weighted fair queueing. Each batch has a pass, a virtual time that advances as its tasks
/// are sent, and the batch with the lowest pass goes next. A `Turn` is a batch's position in one queue, and a
/// `LaneStream` holds the batch's lanes in that queue.
struct RunQueues: Sendable {
  private struct Queue: Sendable {
    /// The batches in the order in which they are served. Entries are updated lazily by `next`. An entry is stale if
    /// its pass is lower than its batch's current pass, or if the batch has no stream here.
    var turns = MinHeap<Turn>()
    var streams: [BatchID: LaneStream] = [:]
    /// Batches with an entry in `turns`. A suspended batch (such as a paused one) loses its entry and keeps its stream.
    var batchesWithTurn: Set<BatchID> = []
  }

  /// The fair-queueing state of one batch.
  private struct Account: Sendable {
    /// The order in which the batch was registered, which breaks ties.
    let order: UInt64
    /// The number of tasks sent, each divided by the weight of its priority.
    var pass = 0.0
    /// The queues in which the batch has a stream.
    var queues: Set<QueueID> = []
  }

  /// Every queue has at least one stream. Empty queues are removed.
  private var queues: [QueueID: Queue] = [:]
  private var byHome: [NodeID: [QueueID]] = [:]
  private var accounts: [BatchID: Account] = [:]
  private var lastOrder: UInt64 = 0
  /// The scheduler's virtual time, which is the highest pass that was served. A batch that becomes ready starts from
  /// this pass, so that it gains no advantage from having been idle.
  private var latestPass = 0.0

  var isEmpty: Bool { queues.isEmpty }
  var hasSharedQueues: Bool { byHome[.none] != nil }
  var hasHomeQueues: Bool { byHome.count > (hasSharedQueues ? 1 : 0) }

  /// All queues except the shared ones, in a deterministic order.
  var homeQueues: [QueueID] { byHome.filter { $0.key != .none }.sorted { $0.key.slot < $1.key.slot }.flatMap(\.value) }

  func queues(at home: NodeID) -> [QueueID] { byHome[home] ?? [] }

  func first(of batch: BatchID, in queue: QueueID) -> (lane: LaneID, priority: Int8)? {
    queues[queue]?.streams[batch]?.first
  }

  // MARK: Lanes

  mutating func register(_ batch: BatchID) {
    lastOrder += 1
    accounts[batch] = Account(order: lastOrder)
  }

  mutating func append(_ ref: LaneRef, to queue: QueueID, priority: Int8, hasCustomKey: Bool) {
    if queues[queue] == nil { byHome[queue.home, default: []].append(queue) }
    let isNew = queues[queue]?.streams[ref.batch] == nil
    queues[queue, default: Queue()].streams[ref.batch, default: LaneStream()]
      .append(ref.lane, priority: priority, hasCustomKey: hasCustomKey)
    guard isNew else { return }
    if accounts[ref.batch]?.queues.isEmpty == true { catchUp(ref.batch, to: latestPass) }
    accounts[ref.batch]?.queues.insert(queue)
    addTurn(of: ref.batch, to: queue)
  }

  mutating func removeFirst(of batch: BatchID, in queue: QueueID) {
    queues[queue]?.streams[batch]?.removeFirst()
    if first(of: batch, in: queue) == nil { removeStream(of: batch, from: queue) }
  }

  /// Removes and returns the queue's lanes, so that they can be routed again.
  ///
  /// - Parameter customKeysOnly: whether to remove only the streams that contain a lane with a custom key.
  mutating func drain(_ queue: QueueID, customKeysOnly: Bool) -> [LaneRef] {
    let streams = (queues[queue]?.streams ?? [:]).filter { !customKeysOnly || $0.value.hasCustomKeys }
    return streams.sorted { $0.key.slot < $1.key.slot }.flatMap { batch, stream in
      removeStream(of: batch, from: queue)
      return stream.all.map { LaneRef(batch: batch, lane: $0) }
    }
  }

  private mutating func removeStream(of batch: BatchID, from queue: QueueID) {
    queues[queue]?.streams[batch] = nil
    accounts[batch]?.queues.remove(queue)
    guard queues[queue]?.streams.isEmpty == true else { return }
    queues[queue] = nil
    byHome[queue.home]?.removeAll { $0 == queue }
    if byHome[queue.home]?.isEmpty == true { byHome[queue.home] = nil }
  }

  // MARK: Turns

  /// Returns the turn of the batch that goes next. Updates or drops any stale entries that it finds at the front.
  mutating func next(in queue: QueueID, _ batches: borrowing BatchTable) -> Turn? {
    while let first = queues[queue]?.turns.first {
      guard let current = turn(of: first.batch, in: queue), !batches[first.batch].isSuspended else {
        _ = queues[queue]?.turns.removeFirst()
        queues[queue]?.batchesWithTurn.remove(first.batch)
        continue
      }
      guard first.pass < current.pass else { return first }
      queues[queue]?.turns.replaceFirst(with: current)
    }
    return nil
  }

  /// The current turns of all batches in a queue, suspended ones included, in no order.
  func turns(in queue: QueueID) -> [Turn] { queues[queue]?.streams.keys.compactMap { turn(of: $0, in: queue) } ?? [] }

  /// Call this before sending tasks for the turn. It advances `latestPass`, and limits how far the batch's pass may lag
  /// it, so that a batch that was blocked for a long time cannot monopolize the nodes.
  mutating func beginServing(_ turn: Turn) {
    latestPass = max(latestPass, turn.pass)
    catchUp(turn.batch, to: latestPass - SchedulerLimits.maxFairShareLag)
  }

  /// Advances the batch's pass for tasks that were sent. A higher priority advances it less.
  mutating func charge(_ batch: BatchID, tasks: Int, priority: Int8) {
    accounts[batch]?.pass += Double(tasks) / Turn.weight(ofPriority: priority)
  }

  private mutating func catchUp(_ batch: BatchID, to pass: Double) {
    if let own = accounts[batch]?.pass, own < pass { accounts[batch]?.pass = pass }
  }

  private func turn(of batch: BatchID, in queue: QueueID) -> Turn? {
    guard let priority = first(of: batch, in: queue)?.priority, let account = accounts[batch] else { return nil }
    return Turn(pass: account.pass, priority: priority, order: account.order, batch: batch, queue: queue)
  }

  private mutating func addTurn(of batch: BatchID, to queue: QueueID) {
    guard let turn = turn(of: batch, in: queue), queues[queue]?.batchesWithTurn.insert(batch).inserted == true else {
      return
    }
    queues[queue]?.turns.insert(turn)
  }

  // MARK: Batches

  mutating func remove(_ batch: BatchID) {
    for queue in accounts.removeValue(forKey: batch)?.queues ?? [] { removeStream(of: batch, from: queue) }
  }

  /// Gives a batch that is no longer suspended its turns back.
  mutating func resume(_ batch: BatchID) {
    catchUp(batch, to: latestPass)
    for queue in accounts[batch]?.queues ?? [] { addTurn(of: batch, to: queue) }
  }

  /// Gives all of the batch's queued lanes the same priority, and rebuilds the heaps that are ordered by it.
  mutating func setPriority(_ priority: Int8, of batch: BatchID) {
    for queue in accounts[batch]?.queues ?? [] {
      queues[queue]?.streams[batch]?.merge(into: priority)
      var turns = MinHeap<Turn>()
      for old in queues[queue]?.turns.elements ?? [] { turns.insert(turn(of: old.batch, in: queue) ?? old) }
      queues[queue]?.turns = turns
    }
  }
}
