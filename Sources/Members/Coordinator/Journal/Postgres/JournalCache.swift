import Clockwork
import Loop

/// The local copy of a journal that is stored in PostgreSQL. A standby coordinator replays the database's changes into
/// it. The active coordinator applies each commit once the database has confirmed it, and serves all reads from this
/// copy.
///
/// Guarded by: the loop's thread.
final class JournalCache: @unchecked Sendable {
  var journalDirectory: JournalDirectory { directory.journalDirectory }
  /// The last commit that was applied to the files, where `seq` is the commit's number. Nil while the files match no
  /// known state of a journal.
  private(set) var position: CachePosition?
  /// The newest commit that was ever applied to the files. It differs from `position` after a crash, when `position`
  /// falls back to the last checkpoint (the last sync of the files). It is needed to detect that a database failover
  /// has lost the commits made since that checkpoint.
  private(set) var latest: CachePosition?
  /// The free space on the disk after the last changes.
  private(set) var freeBytes = Int.max
  /// The timeline of the database host that was used last. A timeline is a number that PostgreSQL increases when it
  /// promotes a replica. If saving it fails, it is kept only in memory.
  var timeline: Timeline? {
    didSet { if timeline != oldValue { janitor.run { [directory, timeline] in try? directory.store(timeline) } } }
  }

  private let directory: CacheDirectory
  private let loop: EventLoop
  private let log: Log
  private let writer: BackgroundThread
  /// The thread for deletions and other housekeeping that commits must not wait for.
  private let janitor: BackgroundThread
  /// The thread for syncs. A sync also waits for other processes' disk writes, which must not delay a failover.
  private let syncer: BackgroundThread
  private var checkpointTimer: LoopTimer?
  /// Whether a sync has failed, which stops further checkpoints. The kernel may have discarded the pages that it could
  /// not write, and a later sync would succeed without them.
  private var hasFailedSync = false

  /// Blocks.
  init(_ journalDirectory: JournalDirectory, on loop: EventLoop, log: Log) throws(LoopError) {
    directory = CacheDirectory(journalDirectory: journalDirectory)
    self.loop = loop
    self.log = log
    writer = try BackgroundThread("cache-write")
    janitor = try BackgroundThread("cache-remove")
    syncer = try BackgroundThread("cache-sync")
    position = directory.position
    timeline = directory.timeline
    latest = [position, directory.latest].compactMap(\.self).max { $0.seq < $1.seq }
    janitor.run { try? journalDirectory.finishRemovals() }
  }

  /// Applies changes to the files. Calls must not overlap. After a failure, the same changes must be applied again.
  func apply(_ changes: [JournalChange], reaching next: CachePosition, _ then: @escaping (FileError?) -> Void) {
    // While commits are replayed after a crash, `next` can be older than `latest`, which must not move backward.
    let isLatest = next != latest && next.seq >= latest?.seq ?? 0
    writer.run(on: loop) { [directory] in
      let failure = Self.failure { () throws(FileError) in try directory.apply(changes) }
      if failure == nil, isLatest { directory.store(latest: next) }
      return (failure, directory.journalDirectory.freeBytes)
    } then: { [self] failure, free in
      freeBytes = free
      if failure == nil, isLatest { latest = next }
      if failure == nil, next != position {
        position = next
        scheduleCheckpoint()
      }
      // A change that is not a write is a deletion. It has only renamed a directory, whose files are removed here.
      if changes.contains(where: { $0.write == nil }) {
        janitor.run { [journalDirectory] in try? journalDirectory.finishRemovals() }
      }
      then(failure)
    }
  }

  func apply(_ changes: [JournalChange], reaching next: CachePosition) async throws(FileError) {
    let failure = await withUnsafeContinuation { continuation in
      apply(changes, reaching: next) { continuation.resume(returning: $0) }
    }
    if let failure { throw failure }
  }

  /// Empties the cache.
  ///
  /// - Parameter archive: a new directory to which the logs are moved; nil deletes them.
  func reset(for head: JournalHead, archive: String?) async throws(FileError) {
    checkpointTimer?.cancel()
    position = nil
    hasFailedSync = false
    for thread in [writer, syncer] { await thread.run(on: loop) {} }
    let failure = await janitor.run(on: loop) { [directory] in
      Self.failure { () throws(FileError) in try directory.reset(identity: head.identity, archive: archive) }
    }
    if let failure { throw failure }
    position = CachePosition(startingAt: head)
    latest = nil
  }

  /// Waits until all pending writes and deletions have finished.
  func flush() async {
    await writer.run(on: loop) {}
    await janitor.run(on: loop) { [journalDirectory] in try? journalDirectory.finishRemovals() }
  }

  /// Saves the total time that coordinators have run with this journal, in milliseconds.
  func save(uptime: Int64) { janitor.run { [journalDirectory] in journalDirectory.save(uptime: uptime) } }

  func close() async {
    if checkpointTimer?.isPending == true { checkpoint() }
    await flush()
    await syncer.run(on: loop) {}
  }

  private func scheduleCheckpoint() {
    guard checkpointTimer?.isPending != true else { return }
    checkpointTimer = loop.schedule(after: DatabaseLimits.checkpointInterval) { [weak self] in self?.checkpoint() }
  }

  /// Syncs the files and saves `position`, from which replay resumes after a restart.
  private func checkpoint() {
    checkpointTimer?.cancel()
    guard let position, !hasFailedSync else { return }
    syncer.run(on: loop) { [directory] in
      Self.failure { () throws(FileError) in try directory.checkpoint(position) }
    } then: { [self] error in
      guard let error else { return }
      hasFailedSync = true
      log.warning("cache_not_synced", ["cause": error.text, "effect": "the next start reads more from the database"])
    }
  }

  private static func failure(_ body: () throws(FileError) -> Void) -> FileError? {
    do throws(FileError) { try body() } catch { return error }
    return nil
  }
}
