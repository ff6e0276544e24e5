import Batch
import Clockwork
import Loop
import Postgres

/// Stores the journal's logs in PostgreSQL while this coordinator is the active one. A change is durable once the
/// database has committed it. Its completion is called once the change is also in the cache, the local copy of the logs
/// that serves all reads.
///
/// Guarded by: the loop's thread.
final class PostgresStore: JournalStore, @unchecked Sendable {
  private struct Committed {
    let seq: Int
    let changes: [JournalChange]
    /// Called with nil on success, or with the reason why the changes will never be readable.
    let completion: (JournalFailure?) -> Void
  }

  var directory: JournalDirectory { cache.journalDirectory }
  var groupBytes: Int { writer.groupBytes }
  var failure: JournalFailure? { writer.failure.map { .failing($0) } ?? cacheFailure }
  var onFailureChanged: () -> Void = {}
  /// The time since which the cache's disk has been full, failing or busy with one write; nil while the disk keeps up.
  var cacheStalledSince: Instant? { fullSince ?? applyingSince }

  private let writer: FencedWriter
  private let cache: JournalCache
  /// Deletes the database rows of deleted batches and pools.
  private let collector: GarbageCollector
  private let loop: EventLoop
  /// Commits that the cache does not have yet.
  private var unapplied: [Committed] = []
  private var isApplying = false
  /// Since when the cache has been trying to apply the current changes, including retries.
  private var applyingSince: Instant?
  /// Since when the cache's disk has been too full to accept commits.
  private var fullSince: Instant?
  private var cacheFailure: JournalFailure?

  /// - Parameter cache: must already contain every commit.
  init(_ writer: FencedWriter, _ cache: JournalCache, _ collector: GarbageCollector, on loop: EventLoop) {
    self.writer = writer
    self.cache = cache
    self.collector = collector
    self.loop = loop
    writer.onFailureChanged = { [weak self] in self?.onFailureChanged() }
    // The previous active coordinator may have left rows of deleted batches.
    collector.collect()
  }

  func commit(_ group: [JournalWrite], in lane: CommitLane, _ then: @escaping ([JournalFailure?]) -> Void) {
    let fits = group.fit(into: cache.freeBytes)
    let isFull = fits.contains(false) || cache.freeBytes <= JournalLimits.minFreeDiskBytes
    fullSince = isFull ? fullSince ?? loop.now : nil
    // Commit even if no write fits, because applying the request measures the cache's free space again.
    commit(zip(group, fits).filter { $1 }.map { .write($0.0) }, mayFail: true) { failure in
      then(fits.map { failure ?? ($0 ? nil : .full) })
    }
  }

  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) {
    commit([.write(JournalWrite(log: log, offset: offset, parts: []))]) { if $0 == nil { then() } }
  }

  func drop(_ owner: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
    commit([.drop(owner, leavesTombstone: leavesTombstone)]) { [collector] failure in
      guard failure == nil else { return }
      collector.collect()
      then()
    }
  }

  /// Saves the total time that coordinators have run with this journal, in milliseconds.
  func save(uptime: Int64) {
    writer.uptime = uptime
    if writer.isOpen { cache.save(uptime: uptime) }
  }

  /// Calls `then` after all pending commits. If the database does not respond, `FencedWriter.resign` ends the wait.
  func close(_ then: @escaping () -> Void) {
    collector.close()
    writer.onFailureChanged = {}
    commit([]) { _ in then() }
  }

  /// Commits the changes to the database, and then applies them to the cache.
  ///
  /// - Parameter mayFail: whether the commit fails if the database is full, instead of being retried.
  private func commit(
    _ changes: [JournalChange], mayFail: Bool = false, _ completion: @escaping (JournalFailure?) -> Void
  ) {
    writer.commit(changes.map { .change($0) }, mayFail: mayFail) { [self] result in
      switch result {
      case .failure(let failure): completion(.failing(failure.text))
      case .success(let seq):
        unapplied.append(Committed(seq: seq, changes: changes, completion: completion))
        // Defer until the other requests of this commit are appended, because the cache's position must cover entire
        // commits.
        loop.execute { [self] in if !isApplying { apply() } }
      }
    }
  }

  /// Applies all unapplied commits to the cache, and retries after a failure.
  private func apply() {
    isApplying = false
    guard let last = unapplied.last else { return }
    guard writer.isOpen, var position = cache.position else {
      // This coordinator is a standby again, and will replay these commits from the database.
      for commit in exchange(&unapplied, with: []) { commit.completion(failure ?? .failing("the cache is invalid")) }
      return
    }
    isApplying = true
    applyingSince = applyingSince ?? loop.now
    if last.seq > position.seq { position.advance(to: last.seq, by: writer.token) }
    let count = unapplied.count
    cache.apply(unapplied.flatMap(\.changes), reaching: position) { [self] failure in
      if failure?.journalFailure != cacheFailure {
        cacheFailure = failure?.journalFailure
        onFailureChanged()
      }
      guard failure == nil else {
        loop.schedule(after: JournalLimits.retryInterval) { [self] in apply() }
        return
      }
      applyingSince = nil
      if cache.freeBytes > JournalLimits.minFreeDiskBytes + JournalLimits.groupBytes { fullSince = nil }
      let applied = Array(unapplied[..<count])
      unapplied.removeFirst(count)
      for commit in applied { commit.completion(nil) }
      apply()
    }
  }
}
