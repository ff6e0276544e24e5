import Batch
import Clockwork

/// Simulates the clients that submit, extend, pause and cancel batches. They retry until they get a response.
///
/// An open batch accepts more tasks until its client closes it. A pool is a named list of items from which a batch can
/// create tasks. `fault` is a bug planted on purpose to test an invariant checker.
extension BatchWorld {
  private static let retryInterval = Duration.seconds(2)
  private static let producerPause = Duration.milliseconds(60)

  /// Sends the batch's submission, and schedules a retry. A retry has the same idempotency key, so it gets the same
  /// batch.
  mutating func submit(_ number: Int) {
    guard !batches[number].isAcknowledged else { return }
    eventQueue.plan(.submit(number), at: now + Self.retryInterval)
    guard let coordinator, !coordinator.store.isFailing else { return }
    let key = batches[number].idempotencyKey
    if let existingID = coordinator.batchIDsByKey[key] { return sendAcceptance(number, existingID) }
    // Ignore a retry while the first submission is not yet durable.
    guard coordinator.pendingSubmissions.insert(number).inserted else { return }
    var manifest = BatchManifest(id: nextID(), createdAt: wallClock, idempotencyKey: key)
    manifest.isOpen = batches[number].isOpen
    if case let sources = batches[number].sources, !sources.isEmpty {
      let named = sources.map { BatchManifest.NamedPool(name: pools[$0].name, pool: ensurePool($0)) }
      manifest.poolJoin = BatchManifest.PoolJoin(template: Array("{}".utf8), sources: named)
    }
    batchNumbers[manifest.id] = number
    for kind in [LogID.Kind.tasks, .results] { coordinator.store.open(LogID(manifest.id, kind)) }
    var table = TaskTable()
    let tasks = specs(0..<batches[number].initialTaskCount, of: number, into: &table)
    table.isOpen = manifest.isOpen
    var log = TaskLog(manifest.id)
    for task in tasks { if let chunk = log.append(task) { coordinator.store.append(chunk) } }
    let request = coordinator.makeRequest(of: .submitter(number, manifest.id))
    feedJournal(.submit(JournalMachine.Submission(manifest, log, table), request))
  }

  /// Returns a batch ID that is greater than all earlier ones of this process, even within the same millisecond.
  private mutating func nextID() -> UUIDv7 {
    var time = wallClock
    var id = UUIDv7(at: time, using: &generator)
    while let latest = coordinator?.latestID, id <= latest {
      time.milliseconds += 1
      id = UUIDv7(at: time, using: &generator)
    }
    coordinator?.latestID = id
    return id
  }

  /// Returns the task specifications for the journal, and appends them to the scheduler's `table`. Planted faults
  /// affect only the table.
  private func specs(_ indexes: Range<Int>, of number: Int, into table: inout TaskTable) -> [TaskSpec] {
    let tasks = batches[number].tasks
    for index in indexes where fault != .losesTask || index < tasks.count - 1 {
      var traits = tasks[index].traits
      if fault == .ignoresLimits { traits.limit = nil }
      if fault == .ignoresConstraints { traits.constraint.tags = [] }
      table.append(tasks[index].spec(traits))
    }
    return tasks[indexes].map { $0.spec($0.traits) }
  }

  /// Asks the journal to add more tasks to an open batch. `taken` lists each task's pool items, if it has any.
  mutating func offerTasks(_ indexes: Range<Int>, to id: UUIDv7, taken: [[ItemUse]] = []) {
    guard let coordinator, let number = coordinator.batches[id]?.number else { return }
    var offer = TaskOffer(batches[number].tasks[indexes].map { $0.spec($0.traits) })
    offer.takenItems = taken
    feedJournal(
      .addTasks(id, offer, at: wallClock, coordinator.makeRequest(of: taken.isEmpty ? .source : .feeder(id, taken))))
  }

  /// Handles the journal's acknowledgment of a client's request. `refusal` is nil on success.
  mutating func respond(to client: VirtualCoordinator.Client, _ refusal: JournalMachine.Refusal?) {
    guard let coordinator else { return }
    switch client {
    case .submitter(let number, let id):
      coordinator.pendingSubmissions.remove(number)
      guard refusal == nil else { return }
      sendAcceptance(number, id)
      beginTaking(for: id)
      refillPoolBatches()
    // The journal has durably closed the batch, so that it accepts no more tasks.
    case .closer(let id): if refusal == nil { coordinator.batches[id]?.isClosed = true }
    case .canceller(let number): eventQueue.plan(.cancelResponded(number, life: coordinator.life), at: now + delay())
    case .pauser(let number, let isPaused): batches[number].isPauseConfirmed = isPaused
    // The coordinator itself has added tasks that it created from the pool items `taken`.
    case .feeder(let id, let taken): tasksOffered(taken, for: id, isAccepted: refusal == nil)
    case .poolCloser(let number):
      guard refusal == nil else { return }
      pools[number].isDone = true
      finishIfDone()
    // The shard's results are durable, so the node may discard the shard.
    case .node(let node, let shard): sendForget(shard, node)
    // A client that adds tasks or items ignores the response, and later continues from the coordinator's count.
    case .source: break
    }
  }

  /// Sends the response to a submission. The response may get lost.
  private mutating func sendAcceptance(_ number: Int, _ id: UUIDv7) {
    // `.unanswered` is the random fault that loses this response.
    guard !happens(.unanswered) else { return }
    eventQueue.plan(.responded(number, id), at: now + delay())
  }

  /// Records that the client has received the response to its submission. If the client has more tasks for the batch,
  /// it begins to add them.
  mutating func receiveAcceptance(_ number: Int, _ id: UUIDv7) {
    batches[number].isAcknowledged = true
    batches[number].id = id
    checkers.readers.accepted(id, key: batches[number].idempotencyKey, at: now)
    if batches[number].isOpen, batches[number].sources.isEmpty { eventQueue.plan(.addTasks(number), at: now + delay()) }
    finishIfDone()
  }

  // MARK: More tasks for an open batch

  /// Sends the client's next request for an open batch. The client continues from the number of tasks that the
  /// coordinator has, and closes the batch after the last task.
  mutating func addMoreTasks(to number: Int) {
    guard let id = batches[number].id, !batches[number].isCancelRequested else { return }
    guard let coordinator, !coordinator.store.isFailing, let batch = coordinator.batches[id] else {
      return eventQueue.plan(.addTasks(number), at: now + Self.retryInterval)
    }
    guard !batch.isClosed else { return }
    let first = coordinator.journal.offered(to: id)
    let count = batches[number].tasks.count
    if let producers = batches[number].producers {
      // These requests share a commit. The one after the last task closes the batch.
      for index in first...min(count, first + Int.random(in: 0..<producers, using: &generator)) {
        if index < count { offerTasks(index..<index + 1, to: id) } else { requestClose(of: id) }
      }
      return eventQueue.plan(.addTasks(number), at: now + generator.jitter(upTo: Self.producerPause))
    }
    if first < count {
      offerTasks(first..<Int.random(in: first + 1...count, using: &generator), to: id)
    } else {
      requestClose(of: id)
    }
    // Sometimes the next request is sent before this one is durable.
    eventQueue.plan(
      .addTasks(number), at: now + (generator.happens(0.3) ? delay() : generator.jitter(upTo: Self.retryInterval)))
  }

  private mutating func requestClose(of id: UUIDv7) {
    if let coordinator { feedJournal(.close(id, coordinator.makeRequest(of: .closer(id)))) }
  }

  // MARK: Canceling and pausing

  /// Requests the batch's cancellation, and retries until it is acknowledged or the batch has ended.
  mutating func cancel(_ number: Int) {
    guard !batches[number].isCancelConfirmed else { return }
    eventQueue.plan(.cancel(number), at: now + Self.retryInterval * 2)
    guard let coordinator, let id = batches[number].id, let batch = coordinator.batches[id] else { return }
    guard batch.outcome == nil else {
      batches[number].isCancelConfirmed = true
      return
    }
    trace.line(now, "batch \(number) is cancelled")
    feedJournal(.cancel(id, coordinator.makeRequest(of: .canceller(number))))
  }

  /// Requests a pause or resume, and retries until it is acknowledged, because a restarted coordinator may have lost
  /// the request.
  mutating func pause(_ number: Int) {
    let isPaused = batches[number].isPauseRequested
    guard batches[number].isPauseConfirmed != isPaused else { return }
    eventQueue.plan(.pause(number), at: now + Self.retryInterval * 2)
    guard let coordinator, let id = batches[number].id, let batch = coordinator.batches[id] else { return }
    guard batch.outcome == nil else {
      batches[number].isPauseConfirmed = isPaused
      return
    }
    trace.line(now, "batch \(number) \(isPaused ? "is paused" : "goes on")")
    checkers.pauses.set(number, isPaused)
    feedJournal(.change(id, BatchChange(), isPaused: isPaused, coordinator.makeRequest(of: .pauser(number, isPaused))))
  }

  /// Records that the client has received the acknowledgment of its cancellation, which must then survive restarts.
  mutating func cancelAcknowledged(of number: Int) {
    guard let id = batches[number].id else { return }
    batches[number].isCancelConfirmed = true
    checkers.readers.cancelAcknowledged(id)
  }
}
