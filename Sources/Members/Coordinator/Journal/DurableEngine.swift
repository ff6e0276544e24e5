import Batch
import Clockwork
import Loop
import Net

/// Buffers appends to the journal's logs, and writes them to a `JournalStore` (files or PostgreSQL) in group commits:
/// the bytes appended during one commit form the next. Commits run in two independent queues called lanes, `quick` and
/// `bulk`, so that small writes do not wait for large ones.
///
/// Bytes stay in memory until they are durable. After an error they can then be written again, regardless of what the
/// kernel did with its copy ("Can applications recover from fsync failures?", Rebello et al., 2020).
/// Guarded by: the loop's thread; each entry point asserts this.
final class DurableEngine: JournalEngine, @unchecked Sendable {
  /// The progress of a log's pending bytes toward a commit.
  enum CommitState: Equatable {
    /// The log is neither queued nor being committed.
    case idle
    case queued
    /// The log is part of the commit in progress in this lane.
    case committing(CommitLane)
  }

  private struct Lane {
    var isCommitting = false
    /// Why the lane's last commit failed; nil if it succeeded.
    var failure: JournalFailure?
    /// Whether the commit in progress omits the logs that wait for a retry, so that its success proves nothing.
    var isPartial = false
  }

  private let loop: EventLoop
  private let log: Log
  private let store: any JournalStore
  private let directory: JournalDirectory
  /// Indexed by the raw value of `CommitLane`.
  private var lanes = CommitLane.allCases.map { _ in Lane() }
  /// The thread that reads from the logs' files.
  private let reader: BackgroundThread
  /// Processes reads that are served from memory, which must not wait for a hung disk.
  private let memoryReader: BackgroundThread
  /// The in-memory end and the write state of each log.
  private var tails: [LogID: Tail] = [:]
  /// The logs that are waiting for a commit, in order.
  private var commitQueue: [Tail] = []
  /// The last generation issued. A generation is a version number that a log gets when it is created or truncated. A
  /// commit that finishes for an older generation is ignored.
  private var lastGeneration: UInt64 = 0
  private var isCommitScheduled = false
  /// Set while the engine waits to retry a failed commit. Meanwhile, only the reserve of a full disk is written.
  private var retryTimer: LoopTimer?
  /// The completion handler of `close`, until it is called.
  private var closeCompletion: (() -> Void)?
  /// From `close` on, a failed commit is not retried.
  private var isClosed = false
  /// The total length of the logs in `tails`.
  private(set) var byteCount = 0
  /// The number of appended bytes that are not durable yet.
  private(set) var pendingBytes = 0
  /// Why the journal cannot be written at the moment; nil if it is healthy.
  private(set) var failure: JournalFailure?
  private(set) var commitTimes = DurationHistogram()
  var onFailureChanged: () -> Void = {}

  let isDurable = true
  let fetches = FetchQueue()

  init(_ store: any JournalStore, on loop: EventLoop, log: Log) throws(LoopError) {
    loop.assertCurrent()
    self.store = store
    directory = store.directory
    self.loop = loop
    self.log = log
    reader = try BackgroundThread("journal-read")
    memoryReader = try BackgroundThread("journal-look")
    store.onFailureChanged = { [weak self] in self?.updateFailure() }
  }

  /// Registers an existing log on disk that is `bytes` long.
  func adopt(_ log: LogID, bytes: Int) {
    loop.assertCurrent()
    tails[log] = Tail(log, bytes: bytes, generation: nextGeneration())
    byteCount += bytes
  }

  private func nextGeneration() -> UInt64 {
    lastGeneration += 1
    return lastGeneration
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
      enqueue(tail)
      if tail.end - tail.durableEnd > JournalLimits.autoCommitBytes { scheduleCommit() }
    }
    return tail.end
  }

  /// Queues the log for a commit if it has bytes that are not durable, unless it is queued, committing or being
  /// truncated.
  private func enqueue(_ tail: Tail) {
    guard tail.commitState == .idle, tail.truncations == 0, !tail.isDurable else { return }
    tail.commitState = .queued
    commitQueue.append(tail)
  }

  func end(of log: LogID) -> Int { tails[log]?.end ?? 0 }

  func pendingBytes(of log: LogID) -> Int { tails[log].map { $0.end - $0.durableEnd } ?? 0 }

  func makeDurable(_ log: LogID, _ then: @escaping () -> Void) { wait(for: log, isCumulative: false, then) }

  func makeDurableCumulatively(_ log: LogID, _ then: @escaping () -> Void) { wait(for: log, isCumulative: true, then) }

  private func wait(for log: LogID, isCumulative: Bool, _ then: @escaping () -> Void) {
    loop.assertCurrent()
    guard let tail = tails[log], !tail.isDurable else { return then() }
    tail.waiters.append(Waiter(end: tail.end, isCumulative: isCumulative, then: then))
    scheduleCommit()
  }

  func grantReserve(to log: LogID) {
    guard let tail = tails[log] else { return }
    tail.reserveGrants += 1
    if failure == .full { scheduleCommit() }
  }

  func revokeReserve(from log: LogID) {
    // A log that was evicted and adopted again has lost its grants.
    if let tail = tails[log], tail.reserveGrants > 0 { tail.reserveGrants -= 1 }
  }

  private var isCommitting: Bool { lanes.contains { $0.isCommitting } }
  private var mayCommit: Bool { retryTimer == nil || failure == .full }

  /// Schedules a commit for the end of this event loop iteration, so that all of the iteration's appends share one
  /// group.
  private func scheduleCommit() {
    guard !isCommitScheduled, mayCommit, lanes.contains(where: { !$0.isCommitting }) else { return }
    isCommitScheduled = true
    loop.execute { [self] in
      isCommitScheduled = false
      if mayCommit { commit() }
    }
  }

  /// Starts a commit in each idle lane.
  private func commit() {
    for kind in CommitLane.allCases where !lanes[kind.rawValue].isCommitting { commit(kind) }
    updateFailure()
  }

  private func commit(_ kind: CommitLane) {
    let isPartial = retryTimer != nil
    let group = takeGroup(of: kind, needingReserve: isPartial)
    guard !group.isEmpty else {
      // The log that failed to write may have been dropped since. Nothing is left to retry, so clear the failure and
      // let the next write test the disk.
      if !isPartial { lanes[kind.rawValue].failure = nil }
      return
    }
    lanes[kind.rawValue].isCommitting = true
    lanes[kind.rawValue].isPartial = isPartial
    let start = MonotonicClock.now
    store.commit(group, in: kind) { [self] failures in
      commitTimes.record(MonotonicClock.now - start)
      committed(kind, group, failures)
    }
  }

  /// Dequeues the next logs that belong in this lane, in order, and returns their writes.
  ///
  /// - Parameter needingReserve: whether to take only the logs that may use the disk's reserve.
  private func takeGroup(of kind: CommitLane, needingReserve: Bool) -> [JournalWrite] {
    var writes: [JournalWrite] = []
    var bytes = 0
    var remaining: [Tail] = []
    for tail in commitQueue {
      let uncommitted = tail.end - tail.durableEnd
      // Logs with many uncommitted bytes belong in the `bulk` lane, and all others in the `quick` lane.
      let belongsInLane = (uncommitted > JournalLimits.maxQuickLaneBytes) == (kind == .bulk)
      guard uncommitted > 0, tail.truncations == 0 else {
        tail.commitState = .idle
        continue
      }
      guard belongsInLane, bytes < store.groupBytes, tail.mayUseReserve || !needingReserve else {
        remaining.append(tail)
        continue
      }
      let parts = tail.bytes.slices(
        from: tail.durableEnd, count: min(JournalLimits.maxBytesPerLogInGroup, store.groupBytes))
      // Large writes bypass the page cache once the log has grown a long way since its file was last read.
      let write = JournalWrite(
        log: tail.log, generation: tail.generation, offset: tail.durableEnd, parts: parts,
        isCached: kind == .quick || tail.durableEnd - tail.lengthAtFileRead < JournalLimits.cachedBytes,
        mayUseReserve: tail.mayUseReserve)
      bytes += write.byteCount
      tail.commitState = .committing(kind)
      writes.append(write)
    }
    commitQueue = remaining
    return writes
  }

  /// Handles the end of a commit, and then starts the next one or schedules a retry. `failures` has one element per
  /// write.
  private func committed(_ kind: CommitLane, _ writes: [JournalWrite], _ failures: [JournalFailure?]) {
    lanes[kind.rawValue].isCommitting = false
    var ready: [Waiter] = []
    for (write, failure) in zip(writes, failures) {
      guard let tail = tails[write.log] else { continue }
      tail.commitState = .idle
      if failure == nil, tail.generation == write.generation {
        tail.durableEnd = write.offset + write.byteCount
        pendingBytes -= write.byteCount
        ready += releaseDurable(tail)
      }
      enqueue(tail)
    }
    let failure = failures.lazy.compactMap { $0 }.first
    if failure != nil || !lanes[kind.rawValue].isPartial { lanes[kind.rawValue].failure = failure }
    if failure != nil, !isClosed { retryTimer = retryTimer ?? scheduleRetry() }
    // The disk can write what arrived during this commit while the waiters are served.
    if mayCommit, failure == nil { commit(kind) }
    // Notify the waiters before the failure handler, because it rolls back every request that is not yet known to be
    // durable.
    for waiter in ready { waiter.then() }
    if mayCommit, failure == nil { commit() } else { updateFailure() }
    finishClosing()
  }

  private func scheduleRetry() -> LoopTimer {
    loop.schedule(after: JournalLimits.retryInterval) { [weak self] in
      self?.retryTimer = nil
      self?.commit()
    }
  }

  /// Frees durable bytes from memory, except for the most recent ones, which are the most likely to be read.
  ///
  /// - Returns: the waiters to call. All whose bytes have become durable are removed from the tail.
  private func releaseDurable(_ tail: Tail) -> [Waiter] {
    let retainedStart = tail.durableEnd - JournalLimits.retainedBytes
    // Wait until twice the retained amount has accumulated, so that not every commit has to discard bytes.
    if retainedStart - tail.bytes.start > JournalLimits.retainedBytes { tail.bytes.discard(before: retainedStart) }
    let durable = 0..<(tail.waiters.firstIndex { $0.end > tail.durableEnd } ?? tail.waiters.count)
    let lastCumulative = durable.last { tail.waiters[$0].isCumulative }
    defer { tail.waiters.removeSubrange(durable) }
    return durable.filter { $0 == lastCumulative || !tail.waiters[$0].isCumulative }.map { tail.waiters[$0] }
  }

  /// Recomputes `failure` from the lanes and the store. Logs a change and reports it.
  private func updateFailure() {
    let new = lanes.lazy.compactMap(\.failure).first ?? store.failure
    guard new != failure else { return }
    failure = new
    if let new {
      log.warning("journal_trouble", ["cause": new.text, "effect": "dispatch is paused, batches are rejected"])
    } else {
      log.info("journal_well", [:])
    }
    onFailureChanged()
  }

  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) {
    loop.assertCurrent()
    guard let tail = tails[log], offset < tail.end else { return then() }
    byteCount -= tail.end - offset
    pendingBytes -= tail.end - max(offset, tail.durableEnd)
    tail.bytes.truncate(at: offset)
    tail.durableEnd = min(tail.durableEnd, offset)
    tail.generation = nextGeneration()
    let orphans = tail.waiters.filter { $0.end > offset }
    tail.waiters.removeAll { $0.end > offset }
    tail.truncations += 1
    // Truncate the store even if these bytes are not durable, because a write in progress may extend past the offset.
    store.truncate(log, at: offset) { [weak self] in
      tail.truncations -= 1
      self?.enqueue(tail)
      self?.scheduleCommit()
      then()
    }
    for waiter in orphans { waiter.then() }
  }

  func drop(_ batch: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
    loop.assertCurrent()
    for kind in LogID.Kind.allCases {
      guard let tail = tails.removeValue(forKey: LogID(batch, kind)) else { continue }
      byteCount -= tail.end
      pendingBytes -= tail.end - tail.durableEnd
      commitQueue.removeAll { $0 === tail }
      for waiter in tail.waiters { waiter.then() }
    }
    store.drop(batch, leavesTombstone: leavesTombstone, then)
  }

  func hasFailedToDrop(_ batch: UUIDv7) -> Bool { store.hasFailedToDrop(batch) }

  func markAsIndispensable(_ batch: UUIDv7) { store.markAsIndispensable(batch) }

  // MARK: Reading

  /// Frees the in-memory state of a batch's logs, which stay on disk.
  ///
  /// - Returns: the length of each log; nil if a log is in use or is not entirely on disk.
  func release(_ batch: UUIDv7) -> [LogID.Kind: Int]? {
    loop.assertCurrent()
    var bytes: [LogID.Kind: Int] = [:]
    for kind in LogID.Kind.allCases {
      guard let tail = tails[LogID(batch, kind)] else { continue }
      guard tail.isDurable, tail.commitState == .idle, tail.reads == 0, tail.truncations == 0 else { return nil }
      bytes[kind] = tail.end
    }
    for (kind, count) in bytes {
      tails[LogID(batch, kind)] = nil
      byteCount -= count
    }
    return bytes
  }

  func readEnded(_ batch: UUIDv7, _ then: @escaping (StoredEndedBatch?) -> Void) {
    loop.assertCurrent()
    reader.run(on: loop, { [directory] in try? directory.readEnded(batch)?.batch }) { [log] ended in
      if ended == nil { log.warning("journal_unreadable", ["batch": batch.text, "log": "ended"]) }
      then(ended)
    }
  }

  func dropCache(of log: LogID) { if let tail = tails[log] { tail.bytes.discard(before: tail.durableEnd) } }

  func save(uptime: Int64) { store.save(uptime: uptime) }

  func measureFreeBytes(_ then: @escaping (Int?) -> Void) {
    reader.run(on: loop, { [directory] in DiskSpace(at: directory.path)?.freeBytes }, then: then)
  }

  func read<Found: Sendable>(
    _ log: LogID, _ ranges: [Range<Int>], transform: @escaping @Sendable (LogRanges) -> Found,
    then: @escaping (Found) -> Void
  ) {
    loop.assertCurrent()
    guard let tail = tails[log] else { return then(transform { _ in nil }) }
    // A small read from memory runs synchronously, unless it would overtake an earlier read.
    if tail.reads == 0, tail.bytes.isQuick(toRead: ranges) {
      return then(transform { tail.bytes.read(from: ranges[$0].lowerBound, count: ranges[$0].count) })
    }
    let excerpt = LogExcerpt(ranges, of: tail.bytes, durable: tail.durableEnd)
    if !excerpt.isInMemory { tail.lengthAtFileRead = tail.durableEnd }
    // Use the same thread as this log's reads in progress, so that reads complete in the order of the calls.
    if tail.reads == 0 { tail.usesMemoryReader = excerpt.isInMemory }
    tail.reads += 1
    (tail.usesMemoryReader ? memoryReader : reader).run(on: loop) { [directory] in
      excerpt.read(from: directory.path(of: log), transform)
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
    closeCompletion = then
    isClosed = true
    retryTimer?.cancel()
    retryTimer = nil
    commit()
    finishClosing()
  }

  /// Completes a pending `close` once no commit is in progress.
  private func finishClosing() {
    guard let closeCompletion, !isCommitting else { return }
    self.closeCompletion = nil
    // A coordinator that returns to standby keeps running, and these closures would retain its entire former service.
    for tail in tails.values { tail.waiters = [] }
    // The process may exit after `closeCompletion`, so first wait for each thread to finish its queued work.
    store.close { [self] in reader.run(on: loop, {}) { [self] in memoryReader.run(on: loop, {}, then: closeCompletion) }
    }
  }
}
