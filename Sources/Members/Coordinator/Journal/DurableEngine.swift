import Batch
import Clockwork
import Loop
import Net

/// Buffers appends to the journal's logs, and writes them to a `JournalStore` (files or PostgreSQL) in group commits:
/// the bytes appended during one commit form the next. Commits run in two independent lanes, so that small writes do
/// not wait for large ones.
///
/// Bytes stay in memory until they are durable. After an error they can then be written again, regardless of what the
/// kernel did with its copy ("Can applications recover from fsync failures?", Rebello et al., 2020).
/// Guarded by: the loop's thread; each entry point asserts this.
final class DurableEngine: JournalEngine, @unchecked Sendable {
  /// The progress of a log's pending bytes toward a commit.
  enum Place: Equatable {
    /// The log is neither queued nor being committed.
    case nowhere
    case inLine
    /// The log is part of the commit in progress in this lane.
    case under(CommitLane)
  }

  private struct Lane {
    var isCommitting = false
    /// Why the lane's last commit failed; nil if it succeeded.
    var trouble: JournalTrouble?
  }

  private let loop: EventLoop
  private let log: Log
  private let store: any JournalStore
  private let folder: JournalFolder
  /// Indexed by the raw value of `CommitLane`.
  private var lanes = CommitLane.allCases.map { _ in Lane() }
  private let reader: BackgroundThread
  /// Processes reads that are served from memory, which must not wait for a hung disk.
  private let looker: BackgroundThread
  private var tails: [LogID: Tail] = [:]
  /// The logs that are waiting for a commit, in order.
  private var line: [Tail] = []
  private var generations: UInt64 = 0
  private var isCommitPlanned = false
  private var retry: LoopTimer?
  /// The completion handler of `close`, until it is called.
  private var closing: (() -> Void)?
  /// From `close` on, a failed commit is not retried.
  private var isClosed = false
  private(set) var byteCount = 0
  private(set) var pendingBytes = 0
  private(set) var trouble: JournalTrouble?
  private(set) var commitTimes = DurationHistogram()
  var onTrouble: () -> Void = {}

  let isDurable = true
  let fetches = FetchQueue()

  init(_ store: any JournalStore, on loop: EventLoop, log: Log) throws(LoopError) {
    loop.assertCurrent()
    (self.store, folder, self.loop, self.log) = (store, store.directory, loop, log)
    reader = try BackgroundThread("journal-read")
    looker = try BackgroundThread("journal-look")
    store.onTrouble = { [weak self] in self?.tellTrouble() }
  }

  /// Registers an existing log on disk that is `bytes` long.
  func adopt(_ log: LogID, bytes: Int) {
    loop.assertCurrent()
    tails[log] = Tail(log, bytes: bytes, generation: nextGeneration())
    byteCount += bytes
  }

  private func nextGeneration() -> UInt64 {
    generations += 1
    return generations
  }

  // MARK: Writing

  func create(_ log: LogID) {
    loop.assertCurrent()
    precondition(tails[log] == nil, "\(log) is there already")
    tails[log] = Tail(log, generation: nextGeneration())
  }

  func append(_ records: [UInt8], to log: LogID) -> Int {
    loop.assertCurrent()
    // A late append may arrive for a batch that has been dropped.
    guard let tail = tails[log] else { return 0 }
    defer {
      tail.bytes.append(records)
      byteCount += records.count
      pendingBytes += records.count
      putInLine(tail)
      if tail.end - tail.durable > JournalLimits.commitBytes { planCommit() }
    }
    return tail.end
  }

  private func putInLine(_ tail: Tail) {
    guard tail.place == .nowhere, tail.cuts == 0, !tail.isDurable else { return }
    tail.place = .inLine
    line.append(tail)
  }

  func end(of log: LogID) -> Int { tails[log]?.end ?? 0 }

  func pendingBytes(of log: LogID) -> Int { tails[log].map { $0.end - $0.durable } ?? 0 }

  func makeDurable(_ log: LogID, _ then: @escaping () -> Void) {
    loop.assertCurrent()
    guard let tail = tails[log], !tail.isDurable else { return then() }
    tail.waiters.append(Waiter(end: tail.end, then: then))
    planCommit()
  }

  private var isCommitting: Bool { lanes.contains { $0.isCommitting } }

  /// Schedules a commit for the end of this event loop iteration, so that all of the iteration's appends share one
  /// group.
  private func planCommit() {
    guard !isCommitPlanned, retry == nil, lanes.contains(where: { !$0.isCommitting }) else { return }
    isCommitPlanned = true
    loop.execute { [self] in
      isCommitPlanned = false
      if retry == nil { commit() }
    }
  }

  private func commit() {
    for kind in CommitLane.allCases where !lanes[kind.rawValue].isCommitting { commit(kind) }
    tellTrouble()
  }

  private func commit(_ kind: CommitLane) {
    let group = takeGroup(of: kind)
    guard !group.isEmpty else {
      // The log that failed to write may have been dropped since. Nothing is left to retry, so clear the failure and
      // let the next write test the disk.
      lanes[kind.rawValue].trouble = nil
      return
    }
    lanes[kind.rawValue].isCommitting = true
    let start = MonotonicClock.now
    store.commit(group, in: kind) { [self] failures in
      commitTimes.record(MonotonicClock.now - start)
      committed(kind, group, failures)
    }
  }

  /// Dequeues the next logs that belong in this lane, in order, and returns their writes.
  private func takeGroup(of kind: CommitLane) -> [JournalWrite] {
    var writes: [JournalWrite] = []
    var bytes = 0
    var rest: [Tail] = []
    for tail in line {
      let waiting = tail.end - tail.durable
      let isOfLane = (waiting > JournalLimits.quickBytes) == (kind == .bulk)
      guard waiting > 0, tail.cuts == 0 else {
        tail.place = .nowhere
        continue
      }
      guard isOfLane, bytes < store.groupBytes else {
        rest.append(tail)
        continue
      }
      let parts = tail.bytes.slices(from: tail.durable, count: min(JournalLimits.partBytes, store.groupBytes))
      let write = JournalWrite(
        log: tail.log, generation: tail.generation, offset: tail.durable, parts: parts,
        isCached: kind == .quick || tail.durable - tail.lengthAtFileRead < JournalLimits.cachedBytes)
      bytes += write.byteCount
      tail.place = .under(kind)
      writes.append(write)
    }
    line = rest
    return writes
  }

  private func committed(_ kind: CommitLane, _ writes: [JournalWrite], _ failures: [JournalTrouble?]) {
    lanes[kind.rawValue].isCommitting = false
    var ready: [Waiter] = []
    for (write, failure) in zip(writes, failures) {
      guard let tail = tails[write.log] else { continue }
      tail.place = .nowhere
      if failure == nil, tail.generation == write.generation {
        tail.durable = write.offset + write.byteCount
        pendingBytes -= write.byteCount
        ready += shed(tail)
      }
      putInLine(tail)
    }
    let failure = failures.lazy.compactMap { $0 }.first
    lanes[kind.rawValue].trouble = failure
    if failure != nil, !isClosed { retry = retry ?? planRetry() }
    // Notify the waiters first, because the failure handler rolls back every request that is not yet known to be
    // durable.
    for waiter in ready { waiter.then() }
    if retry == nil, failure == nil { commit() } else { tellTrouble() }
    finishClosing()
  }

  private func planRetry() -> LoopTimer {
    loop.schedule(after: JournalLimits.retryInterval) { [weak self] in
      self?.retry = nil
      self?.commit()
    }
  }

  /// Frees durable bytes from memory, except for the most recent ones, which are the most likely to be read.
  ///
  /// - Returns: the waiters whose bytes have become durable, which are removed from the tail.
  private func shed(_ tail: Tail) -> ArraySlice<Waiter> {
    let kept = tail.durable - JournalLimits.keptBytes
    if kept - tail.bytes.start > JournalLimits.keptBytes { tail.bytes.forget(before: kept) }
    let ready = tail.waiters.prefix { $0.end <= tail.durable }
    tail.waiters.removeFirst(ready.count)
    return ready
  }

  /// Recomputes `trouble` from the lanes and the store. Logs a change and reports it.
  private func tellTrouble() {
    let new = lanes.lazy.compactMap(\.trouble).first ?? store.trouble
    guard new != trouble else { return }
    trouble = new
    if let new {
      log.warning("journal_trouble", ["cause": new.text, "effect": "dispatch is paused, batches are rejected"])
    } else {
      log.info("journal_well", [:])
    }
    onTrouble()
  }

  func cut(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) {
    loop.assertCurrent()
    guard let tail = tails[log], offset < tail.end else { return then() }
    byteCount -= tail.end - offset
    pendingBytes -= tail.end - max(offset, tail.durable)
    tail.bytes.cut(at: offset)
    tail.durable = min(tail.durable, offset)
    tail.generation = nextGeneration()
    let orphans = tail.waiters.filter { $0.end > offset }
    tail.waiters.removeAll { $0.end > offset }
    tail.cuts += 1
    // Truncate the store even if these bytes are not durable, because a write in progress may extend past the offset.
    store.truncate(log, at: offset) { [weak self] in
      tail.cuts -= 1
      self?.putInLine(tail)
      self?.planCommit()
      then()
    }
    for waiter in orphans { waiter.then() }
  }

  func drop(_ batch: UUIDv7, leavesEnd: Bool, _ then: @escaping () -> Void) {
    loop.assertCurrent()
    for kind in LogID.Kind.allCases {
      guard let tail = tails.removeValue(forKey: LogID(batch, kind)) else { continue }
      byteCount -= tail.end
      pendingBytes -= tail.end - tail.durable
      line.removeAll { $0 === tail }
      for waiter in tail.waiters { waiter.then() }
    }
    store.drop(batch, leavesEnd: leavesEnd, then)
  }

  func hasFailedToDrop(_ batch: UUIDv7) -> Bool { store.hasFailedToDrop(batch) }

  // MARK: Reading

  func release(_ batch: UUIDv7) -> [LogID.Kind: Int]? {
    loop.assertCurrent()
    var bytes: [LogID.Kind: Int] = [:]
    for kind in LogID.Kind.allCases {
      guard let tail = tails[LogID(batch, kind)] else { continue }
      guard tail.isDurable, tail.place == .nowhere, tail.reads == 0, tail.cuts == 0 else { return nil }
      bytes[kind] = tail.end
    }
    for (kind, count) in bytes {
      tails[LogID(batch, kind)] = nil
      byteCount -= count
    }
    return bytes
  }

  func readEnded(_ batch: UUIDv7, _ then: @escaping (KeptBatch?) -> Void) {
    loop.assertCurrent()
    reader.run(on: loop, { [folder] in try? folder.readEnded(batch)?.batch }) { [log] kept in
      if kept == nil { log.warning("journal_unreadable", ["batch": batch.text, "log": "ended"]) }
      then(kept)
    }
  }

  func keep(workedTime: Int64) { store.keep(workedTime: workedTime) }

  func read<Found: Sendable>(
    _ log: LogID, _ ranges: [Range<Int>], look: @escaping @Sendable (LogRanges) -> Found,
    then: @escaping (Found) -> Void
  ) {
    loop.assertCurrent()
    guard let tail = tails[log] else { return then(look { _ in nil }) }
    if tail.reads == 0, tail.bytes.isQuick(toRead: ranges) {
      return then(look { tail.bytes.read(from: ranges[$0].lowerBound, count: ranges[$0].count) })
    }
    let excerpt = LogExcerpt(ranges, of: tail.bytes, durable: tail.durable)
    if !excerpt.isInMemory { tail.lengthAtFileRead = tail.durable }
    // Use the same thread as this log's reads in progress, so that reads complete in the order of the calls.
    if tail.reads == 0 { tail.isLookedAt = excerpt.isInMemory }
    tail.reads += 1
    (tail.isLookedAt ? looker : reader).run(on: loop) { [folder] in
      excerpt.read(from: folder.path(of: log), look)
    } then: { [self] found, isUnreadable in
      tail.reads -= 1
      if isUnreadable, !tail.isUnreadable {
        self.log.warning("journal_unreadable", ["batch": log.owner.text, "log": log.kind.rawValue])
      }
      tail.isUnreadable = isUnreadable
      then(found)
    }
  }

  /// Makes a final attempt to commit all appended bytes, even those for which durability was not requested.
  func close(_ then: @escaping () -> Void) {
    loop.assertCurrent()
    (closing, isClosed) = (then, true)
    retry?.cancel()
    retry = nil
    commit()
    finishClosing()
  }

  private func finishClosing() {
    guard let closing, !isCommitting else { return }
    self.closing = nil
    // A coordinator that returns to standby keeps running, and these closures would retain its entire former service.
    for tail in tails.values { tail.waiters = [] }
    // The process may exit after `closing`, so first wait for each thread to finish its queued work.
    store.close { [self] in reader.run(on: loop, {}) { [self] in looker.run(on: loop, {}, then: closing) } }
  }
}
