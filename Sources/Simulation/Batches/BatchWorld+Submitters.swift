import Batch
import Clockwork

/// Those who submit batches and cancel them: they ask again until they are answered.
extension BatchWorld {
  private static let patience = Duration.seconds(2)

  mutating func submit(_ number: Int) {
    guard !batches[number].isAnswered else { return }
    heap.plan(.submit(number), at: now + Self.patience)
    guard let coordinator, !coordinator.journal.isInTrouble else { return }
    let key = batches[number].key
    if let known = coordinator.keys[key] { return answer(number, known) }
    guard !coordinator.drafts.values.contains(where: { $0.number == number }) else { return }
    // Its pools must be there for good.
    guard batches[number].sources.allSatisfy({ coordinator.pools[$0]?.isKept == true }) else { return }
    let id = nextID()
    begin(id, number)
    makeDurable(VirtualDisk.Log(batch: id, kind: .tasks), .accepted(id))
  }

  /// Later batches have greater ids, also within a millisecond.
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

  /// Writes a batch's first tasks.
  private mutating func begin(_ id: UUIDv7, _ number: Int) {
    let log = VirtualDisk.Log(batch: id, kind: .tasks)
    coordinator?.journal.create(log)
    coordinator?.journal.create(VirtualDisk.Log(batch: id, kind: .results))
    var manifest = BatchManifest(id: id, createdAt: wallClock, idempotencyKey: batches[number].key)
    manifest.isOpen = batches[number].isOpen
    if !batches[number].sources.isEmpty {
      let sources = batches[number].sources.compactMap { source in
        coordinator?.pools[source].map { BatchManifest.NamedPool(name: pools[source].name, pool: $0.id) }
      }
      manifest.joining = BatchManifest.Joining(template: Array("{}".utf8), sources: sources)
    }
    let draft = write(0..<batches[number].first, of: number, manifest, lanes: 0)
    coordinator?.drafts[id] = draft
    numbers[id] = number
  }

  /// Writes tasks into a batch's log, as `BatchJournal` does.
  mutating func write(
    _ part: Range<Int>, of number: Int, _ manifest: BatchManifest, lanes before: UInt32, taken: [[ItemUse]] = []
  ) -> VirtualCoordinator.Draft {
    let log = VirtualDisk.Log(batch: manifest.id, kind: .tasks)
    var table = TaskTable()
    var lanes: [TaskTraits] = []
    for index in part {
      let task = batches[number].tasks[index]
      let lane = task.traits
      if !lanes.contains(lane) {
        lanes.append(lane)
        coordinator?.journal.append(.lane(number: before + UInt32(lanes.count), lane), to: log)
      }
      let record = JournalRecord.TaskRecord(
        index: UInt32(index), lane: before + UInt32((lanes.firstIndex(of: lane) ?? 0) + 1),
        attempts: UInt16(task.attempts), isRepeatable: task.isRepeatable && !task.followsType,
        followsType: task.followsType, id: [],
        bytes: Array("{\"task\":\"\(task.type)\"}".utf8)[...])
      coordinator?.journal.append(.task(record), to: log)
      if fault == .losesTask, index == batches[number].tasks.count - 1 { continue }
      var traits = lane
      if fault == .impolite { traits.limit = nil }
      if fault == .ignoresWishes { traits.constraint.tags = [] }
      table.append(
        traits, attempts: task.attempts, repeatable: task.isRepeatable && !task.followsType,
        followsType: task.followsType)
    }
    table.isOpen = part.lowerBound == 0 && manifest.isOpen
    if let width = taken.first?.count {
      coordinator?.journal.append(
        .taken(first: UInt32(part.lowerBound), width: width, items: taken.flatMap { $0 }), to: log)
    }
    coordinator?.journal.append(.accepted(total: part.upperBound, manifest: manifest.bytes[...]), to: log)
    return VirtualCoordinator.Draft(
      number: number, manifest: manifest, count: part.count, table: table, lanes: before + UInt32(lanes.count),
      taken: taken)
  }

  mutating func accepted(_ id: UUIDv7) {
    guard let draft = coordinator?.drafts.removeValue(forKey: id) else { return }
    let total = batches[draft.number].first
    coordinator?.batches[id] = VirtualCoordinator.Batch(
      manifest: draft.manifest, number: draft.number, total: total, isClosed: !draft.manifest.isOpen,
      lanes: draft.lanes,
      seqs: Array(repeating: 0, count: total))
    coordinator?.order.append(id)
    let key = batches[draft.number].key
    coordinator?.keys[key] = id
    trace.line(now, "batch \(draft.number) is accepted with \(total) tasks")
    answer(draft.number, id)
    feed(.batchAdded(id, draft.table))
    beginTaking(for: id)
    refill()
  }

  private mutating func answer(_ number: Int, _ id: UUIDv7) {
    guard !happens(.unanswered) else { return }
    heap.plan(.answered(number, id), at: now + delay())
  }

  mutating func answered(_ number: Int, _ id: UUIDv7) {
    batches[number].isAnswered = true
    batches[number].id = id
    checkers.readers.accepted(id, key: batches[number].key, at: now)
    if batches[number].isOpen, batches[number].sources.isEmpty { heap.plan(.add(number), at: now + delay()) }
    watchTheEnd()
  }

  // MARK: More tasks for an open batch

  /// Its submitter goes on from what the coordinator has, until it has all and is told that no more come.
  mutating func addMore(to number: Int) {
    guard let id = batches[number].id, !batches[number].cancelWanted else { return }
    guard let coordinator, !coordinator.journal.isInTrouble, coordinator.additions[id] == nil,
      let batch = coordinator.batches[id], batch.outcome == nil || !batch.isClosed
    else { return heap.plan(.add(number), at: now + Self.patience) }
    guard !batch.isClosed else { return }
    let (log, count) = (VirtualDisk.Log(batch: id, kind: .tasks), batches[number].tasks.count)
    if batch.total < count {
      let end = Int.random(in: batch.total + 1...count, using: &generator)
      var manifest = batch.manifest
      manifest.addedAt = wallClock
      let addition = write(batch.total..<end, of: number, manifest, lanes: batch.lanes)
      self.coordinator?.additions[id] = addition
      makeDurable(log, .added(id))
    } else {
      self.coordinator?.journal.append(.closed, to: log)
      makeDurable(log, .closed(id))
    }
    heap.plan(.add(number), at: now + generator.jitter(upTo: Self.patience))
  }

  mutating func added(_ id: UUIDv7) {
    guard let addition = coordinator?.additions.removeValue(forKey: id) else { return }
    noteTaken(addition, by: id)
    coordinator?.batches[id]?.grow(by: addition.count, lanes: addition.lanes)
    if fault != .losesAddition { feed(.tasksAdded(id, addition.table)) }
  }

  mutating func closed(_ id: UUIDv7) {
    coordinator?.batches[id]?.isClosed = true
    feed(.batchClosed(id))
  }

  /// The disk is full: what waits for it is refused, and comes again.
  mutating func refuseDrafts() {
    guard let drafts = coordinator?.drafts else { return }
    for id in drafts.keys.sorted() {
      coordinator?.drafts[id] = nil
      coordinator?.journal.drop(id)
      disk.remove(id)
    }
  }

  // MARK: Cancelling

  mutating func cancel(_ number: Int) {
    guard !batches[number].cancelPromised else { return }
    heap.plan(.cancel(number), at: now + Self.patience * 2)
    guard let id = batches[number].id, let batch = coordinator?.batches[id] else { return }
    // Behind what is on its way to it.
    guard coordinator?.additions[id] == nil else { return }
    guard batch.outcome == nil else {
      batches[number].cancelPromised = true
      return
    }
    trace.line(now, "batch \(number) is cancelled")
    coordinator?.journal.append(.cancelled, to: VirtualDisk.Log(batch: id, kind: .results))
    makeDurable(VirtualDisk.Log(batch: id, kind: .results), .cancelled(id))
    stopTaking(for: id)
    feed(.cancel(id))
  }

  /// Asks until it is promised: a coordinator that is started again may not know of it.
  mutating func pause(_ number: Int) {
    let isPaused = batches[number].pauseWanted
    guard batches[number].pausePromised != isPaused else { return }
    heap.plan(.pause(number), at: now + Self.patience * 2)
    guard let id = batches[number].id, let batch = coordinator?.batches[id] else { return }
    guard batch.outcome == nil else {
      batches[number].pausePromised = isPaused
      return
    }
    trace.line(now, "batch \(number) \(isPaused ? "is paused" : "goes on")")
    let log = VirtualDisk.Log(batch: id, kind: .results)
    coordinator?.journal.append(.suspended(isPaused), to: log)
    makeDurable(log, .suspended(id, isPaused))
    checkers.pauses.set(number, isPaused)
    if fault != .ignoresPauses { feed(.pause(id, isPaused)) }
  }

  /// The answer is given when the end is durable, or after a while with what is known.
  mutating func promiseEnd(of number: Int) {
    guard let id = batches[number].id else { return }
    batches[number].cancelPromised = true
    checkers.readers.cancelPromised(id)
  }
}
