import Batch
import Clockwork
import Loop
import Postgres

/// Keeps the cache (this coordinator's local copy of the journal) up to date by replaying commits from PostgreSQL. The
/// head is the journal's row in the database, which has the number of the last commit. A cache has diverged if it holds
/// commits that the database has lost.
///
/// Guarded by: the loop's thread.
final class JournalFollower: @unchecked Sendable {
  let cache: JournalCache
  private let database: JournalDatabase
  /// The directory in which each diverged cache is archived as a subdirectory.
  private let dataDirectory: String
  private let log: Log
  /// Whether this process has filled the cache from scratch, so that another rebuild would produce the same files.
  private(set) var hasRebuilt = false
  /// Parses running batches ahead of a failover. Nil while this coordinator is active, because its own commits do not
  /// pass through the follower.
  private var readAhead: ReadAhead?

  init(_ database: JournalDatabase, _ cache: JournalCache, dataDirectory: String, log: Log) {
    self.database = database
    self.cache = cache
    self.dataDirectory = dataDirectory
    self.log = log
    database.hosts.protect(cache, log: log)
  }

  /// Like `advance`, but also parses the running batches in the background until `takeScans` is called.
  func follow(to head: JournalHead, on loop: EventLoop) async throws -> Bool {
    let isCurrent = try await advance(to: head)
    if readAhead == nil { readAhead = try await ReadAhead(cache.journalDirectory, on: loop) }
    return isCurrent
  }

  /// Stops parsing in the background, and returns the partial scans of the running batches, from which recovery
  /// continues.
  func takeScans(on loop: EventLoop) async -> [UUIDv7: BatchScan] { await readAhead.take()?.finish(on: loop) ?? [:] }

  /// Replays one page of changes.
  ///
  /// - Returns: whether the cache has reached the head.
  func advance(to head: JournalHead) async throws -> Bool {
    // Compare the cache with the database. Divergence is tested on `latest`, the newest commit ever applied, because a
    // crash can set `position` back. An outdated cache cannot catch up by replay, and is rebuilt from scratch.
    let status = head.contains(cache.latest) ? cache.position?.status(at: head) ?? .outdated : .diverged
    // The database has lost commits of this journal. Record that, and save the lost idempotency keys before the reset.
    if status == .diverged, let position = cache.latest, position.identity == head.identity {
      try await database.run(.limitLockWait, .reportLoss(of: head.id, after: position.lossCount))
      for group in try await lostKeys(at: head) { try await database.forceCommit(group) }
    }
    if status == .outdated || status == .diverged { try await reset(for: head, hasDiverged: status == .diverged) }
    guard let position = cache.position, position.status(at: head) == .behind else { return true }
    let page = try await database.page(after: position, of: head)
    try await cache.apply(page.changes, reaching: page.end)
    readAhead?.didApply(page.changes)
    return page.end.status(at: head) == .current
  }

  /// Returns commits that store the idempotency keys of requests that only this cache still has, so that every
  /// coordinator rejects a repeat of those requests. Commit them before `reset`.
  func lostKeys(at head: JournalHead) async throws -> [[FencedCommit.Operation]] {
    await cache.flush()
    return try await LostRequests.records(
      in: cache.journalDirectory, missingFrom: database, at: head, on: database.loop)
  }

  /// Empties the cache. A diverged cache is archived instead of deleted.
  func reset(for head: JournalHead, hasDiverged: Bool) async throws(FileError) {
    let archive = hasDiverged ? "\(dataDirectory)/diverged-\(WallClock.now.milliseconds)" : nil
    readAhead = nil
    try await cache.reset(for: head, archive: archive)
    hasRebuilt = true
    guard let archive else { return }
    log.error(
      "cache_diverged",
      [
        "cause": "the cache has commits that the database lacks: it was replaced, restored, or lost them in a failover",
        "effect": "the cache is rebuilt, and its old content is kept as a data directory", "path": archive,
      ])
  }
}
