import Batch
import Clockwork
import Messages

/// Stops and starts a simulated coordinator process, and recovers its state from the virtual disk.
///
/// A seat holds one coordinator and its disk across restarts, and a life is the number of one coordinator process. A
/// pool is a named list of items from which a batch can create tasks. `fault` is a bug planted on purpose to test an
/// invariant checker.
extension BatchWorld {
  /// Kills the current seat's coordinator. With `losesPower`, written bytes that are not synced yet may be lost too.
  mutating func stopCoordinator(losesPower: Bool) {
    guard let old = coordinator else { return }
    // The writes in progress are interrupted, so each may reach the disk completely, partially or not at all.
    seats[currentSeat].disk.writePartially(old.store.group, using: &generator)
    if losesPower { seats[currentSeat].disk.losePower(using: &generator) }
    coordinator = nil
    seats[currentSeat].isHostOff = losesPower
    endOwnMembership()
    for number in requests.keys.sorted() where requests[number]?.life == old.life { close(number) }
  }

  /// Starts a coordinator process in the current seat, unless one is running, and recovers its batches and pools.
  mutating func startCoordinator() {
    guard coordinator == nil else { return }
    // Lives count from 1 across all seats, so the new life is the length of `seatOfLife`.
    seatOfLife.append(currentSeat)
    seats[currentSeat].isHostOff = false
    let isFirst = seats[currentSeat].life == 0
    seats[currentSeat].life = seatOfLife.count
    var clock = VirtualClock()
    clock.setDrift(millionths: seats[currentSeat].clockDriftPPM, at: now)
    coordinator = VirtualCoordinator(
      life: seatOfLife.count, at: now, clock: clock, seed: generator.next(), fault: fault)
    assignIdentity(isFirst: isFirst)
    let ids = disk.batches
    let running = ids.compactMap { id in restore(id).map { (id: id, recovery: $0) } }
    let cancelled = Set(running.filter(\.recovery.isCancelled).map(\.id))
    restorePools(running)
    if !isFirst {
      statistics.recoveries += 1
      trace.line(now, "coordinator \(seatOfLife.count) begins with \(coordinator?.batchIDs.count ?? 0) batches")
    }
    if let coordinator {
      checkers.readers.restarted(coordinator, isCancelled: cancelled.contains, at: now)
      // Clients resume reading results.
      for id in coordinator.batchIDs { if let batch = coordinator.batches[id] { readResults(batch) } }
      for id in coordinator.batchIDs {
        if let batch = coordinator.batches[id] { restorePauses(of: batch, coordinator) }
      }
    }
    beginOwnMembership()
    feedDispatcher(.joined)
  }

  /// Restores the waits of each rate-limit key (a host or custom string): `Retry-After` pauses, and "paces", which are
  /// the gaps between starts under a slow rate limit.
  ///
  /// The dispatch machine gets the waits that recovery found. The `Retry-After` checker independently gets every pause
  /// in the result log.
  private mutating func restorePauses(of batch: VirtualCoordinator.Batch, _ coordinator: VirtualCoordinator) {
    for (key, remaining) in batch.pauses.remainingPauses(at: wallClock) {
      feedDispatcher(.keyPaused(key, left: remaining))
    }
    for (key, remaining, interval) in batch.pauses.remainingPaces(at: wallClock) {
      feedDispatcher(.keyPaced(key, left: remaining, interval: interval))
    }
    let log = disk.bytes(of: LogID(batch.manifest.id, .results)) ?? []
    for case .paused(let index, let until) in JournalRecord.all(in: log) {
      guard let key = batches[batch.number].tasks[Int(index)].traits.key else { continue }
      let end = coordinator.clock.reading(at: now) + .milliseconds(until - wallClock.milliseconds)
      checkers.retryAfters.paused(key, until: coordinator.clock.worldTime(of: end), during: coordinator.life)
    }
  }

  /// Assigns the coordinator's name and identity. The name may change at each start, as it does in a container. The
  /// identity is stored on the disk, so it stays the same.
  private mutating func assignIdentity(isFirst: Bool) {
    if isFirst || happens(.renamed) { seats[currentSeat].name = 1 + (seats.map(\.name).max() ?? 0) }
    let name = seats[currentSeat].name
    // The first name becomes the identity. With the planted bug, the identity follows the current name instead.
    let identity = fault == .identifiesByName ? name : seats[currentSeat].disk.identity ?? name
    seats[currentSeat].disk.identity = identity
    identityOfLife.append(identity)
  }

  /// Recovers one batch, as `JournalOpening` and `Dispatcher` do in production.
  ///
  /// - Returns: the state recovered from the logs, or nil if the batch has ended or was never accepted.
  private mutating func restore(_ id: UUIDv7) -> BatchRecovery? {
    func log(_ kind: LogID.Kind) -> LogID { LogID(id, kind) }
    if restoreEnded(id) { return nil }
    guard let tasks = disk.bytes(of: log(.tasks)) else {
      disk.remove(id)
      return nil
    }
    var scan = BatchScan(noteLimit: 100)
    for piece in splitRandomly(of: tasks) { scan.feedTasks(piece) }
    let tasksEnd = scan.endTasks()
    guard let manifest = scan.recovery.manifest else {
      disk.remove(id)
      return nil
    }
    reopenLog(log(.tasks), tasksEnd)
    let results = disk.bytes(of: log(.results)) ?? []
    for piece in splitRandomly(of: results) { scan.feedResults(piece) }
    reopenLog(log(.results), scan.endResults())
    let recovery = scan.recovery
    if !recovery.corruptionReports.isEmpty {
      trace.line(now, "batch \(number(of: manifest)): \(recovery.corruptionReports.joined(separator: "; "))")
    }
    var batch = VirtualCoordinator.Batch(
      manifest: manifest, number: number(of: manifest), total: recovery.table.count, isClosed: !recovery.isOpen)
    batch.lastPublishedSeq = recovery.resultCount
    batch.retriedBefore = recovery.retried
    batch.pauses = recovery.keyPauses
    for result in JournalRecord.results(in: results) { batch.lines[Int(result.seq)] = Array(result.line) }
    batch.finalProgress = BatchProgress()
    batch.finalProgress?.counts = recovery.table.counts
    coordinator?.adopt(batch)
    checkers.losses.inherited(batch.number)
    // The coordinator may have crashed after journaling a task as sent, but before the node received it. The `grace`
    // checker requires that such a task does not end as `unknown`, unless the batch's journal is corrupt. `corrupted`
    // drops the earlier requirements, so it must precede the loop, which adds one for each send that recovery still
    // trusts.
    if !recovery.corruptionReports.isEmpty { checkers.grace.corrupted(batch.number) }
    for (index, sent) in recovery.sent {
      // Find the node process that the task was sent to. Each process has its own history (list of accepted shards), so
      // the history's ID identifies the process.
      let node = nodes.first { $0.name == sent.node && $0.history.id == sent.history }
      guard let node, !node.acceptedShards.contains(sent.shard) else { continue }
      checkers.grace.undelivered(Int(index), of: batch.number, to: node.number)
    }
    // If the batch creates its tasks from pool items, drop those that were not durable. They will be created again.
    let createdCount = batches[batch.number].tasks.count
    if manifest.poolJoin != nil { batches[batch.number].tasks.removeLast(createdCount - batch.total) }
    checkers.pauses.set(batch.number, recovery.isPaused)
    batches[batch.number].isPauseConfirmed = recovery.isPaused
    if batches[batch.number].isPauseRequested != recovery.isPaused { eventQueue.plan(.pause(batch.number), at: now) }
    feedJournal(.batchRestored(makeRestoredBatch(id, manifest, recovery)))
    return recovery
  }

  /// Builds the scheduler's input for a recovered batch, including the node crashes that its tasks were involved in.
  private func makeRestoredBatch(_ id: UUIDv7, _ manifest: BatchManifest, _ recovery: BatchRecovery) -> RestoredBatch {
    let time = coordinator?.clock.reading(at: now) ?? now
    let age = Duration.milliseconds(max(0, wallClock.milliseconds - manifest.createdAt.milliseconds))
    let losses = recovery.losses.map {
      NodeLossReport(
        batch: id, node: $0.node, life: $0.life, at: time, trialSize: Int($0.trialSize), indexes: $0.indexes,
        survivedSeconds: $0.survivedSeconds)
    }
    return RestoredBatch(
      id: id, recovery: recovery, acceptedAt: Instant(nanoseconds: time.nanoseconds - age.inNanoseconds),
      losses: losses)
  }

  /// Scans a log in two randomly sized pieces, to mimic incremental reads. Calls `onRecord` with each record's offset
  /// and payload, and then `onFinish` with the finished scanner.
  ///
  /// - Returns: the offset at which the last complete record ends.
  mutating func scan(
    _ bytes: [UInt8], _ onRecord: (Int, ArraySlice<UInt8>) -> Void, _ onFinish: (RecordScanner) -> Void
  ) -> Int {
    var scanner = RecordScanner()
    for piece in splitRandomly(of: bytes) {
      _ = scanner.feed(piece) {
        onRecord($0, $1)
        return true
      }
    }
    let endOffset = scanner.finish {
      onRecord($0, $1)
      return true
    }
    onFinish(scanner)
    return endOffset
  }

  private mutating func splitRandomly(of bytes: [UInt8]) -> [[UInt8]] {
    let middle = Int.random(in: 0...bytes.count, using: &generator)
    return [Array(bytes[..<middle]), Array(bytes[middle...])]
  }

  /// Truncates a log's torn tail, syncs the log, and opens it for appending. The sync is needed because a killed
  /// process may have left the bytes only in the page cache, and clients are about to see them.
  mutating func reopenLog(_ log: LogID, _ end: Int) {
    disk.truncate(log, at: end)
    if fault != .trustsTheCache { disk.sync(log) }
    coordinator?.store.open(log, bytes: end)
  }

  /// Restores a batch that has already ended. Returns false if the batch has no valid end record or no task log.
  private mutating func restoreEnded(_ id: UUIDv7) -> Bool {
    let log = LogID(id, .ended)
    var parsed: (BatchManifest, BatchOutcome)?
    var scanner = RecordScanner()
    func visitRecord(_ offset: Int, _ payload: ArraySlice<UInt8>) -> Bool {
      if case .ended(let bytes)? = JournalRecord(payload) { parsed = EndedBatch.parse(bytes) ?? parsed }
      return parsed == nil
    }
    if scanner.feed(disk.bytes(of: log) ?? [], visitRecord) { _ = scanner.finish(visitRecord) }
    guard let (manifest, outcome) = parsed, disk.bytes(of: LogID(id, .tasks)) != nil else {
      return false
    }
    if fault != .trustsTheCache { disk.sync(log) }
    let total = outcome.progress.counts.total
    var batch = VirtualCoordinator.Batch(
      manifest: manifest, number: number(of: manifest), total: total, isClosed: true)
    batch.lastPublishedSeq = outcome.resultCount
    let results = disk.bytes(of: LogID(id, .results)) ?? []
    for result in JournalRecord.results(in: results) { batch.lines[Int(result.seq)] = Array(result.line) }
    batch.outcome = outcome.progress
    batch.pauses = outcome.pauses
    batch.growth = outcome.growth
    coordinator?.adopt(batch)
    return true
  }

  /// The simulation's number for the batch, parsed from its idempotency key `k<number>`.
  func number(of manifest: BatchManifest) -> Int { manifest.idempotencyKey.flatMap { Int($0.dropFirst()) } ?? 0 }

  /// The simulated wall clock, which keeps advancing while no coordinator runs.
  var wallClock: Timestamp { Timestamp(milliseconds: 1_800_000_000_000 + now.nanoseconds / 1_000_000) }
}
