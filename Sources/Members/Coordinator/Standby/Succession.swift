import Batch
import Clockwork
import Loop

/// The state that a newly elected coordinator needs in order to take over a PostgreSQL journal.
///
/// Each coordinator replays the journal into local files (the cache). The head is the journal's row in the database,
/// which identifies the latest commit. A term records one process's ownership of the journal.
struct Succession {
  let contents: JournalOpening.Contents
  let term: JournalTerm
  let secrets: DatabaseSecrets

  /// Brings the cache up to date, verifies and reads it, and stores a new term. A corrupt or diverged cache is rebuilt
  /// from the database.
  ///
  /// - Parameter opening: the cache's open directory.
  init(
    _ mandate: Candidate.Mandate, _ database: JournalDatabase, _ follower: JournalFollower, _ opening: JournalOpening,
    writer: FencedWriter, key: JournalKey?, on loop: EventLoop, log: Log
  ) async throws {
    var head = mandate.head
    var hasLostCommits = head.hasUnhandledLoss
    // `inventory` lists the cache's files. `scans` holds the running batches that the standby has parsed in advance.
    let inventory = try await Self.catchUp(to: head, follower, on: loop)
    let scans = await follower.takeScans(on: loop)
    // Compare the lengths of the cache's logs with those in the database. A cache that this process has built from
    // scratch needs no verification, and rebuilding it again would not help.
    let verdict = follower.hasRebuilt ? .matches : try await inventory.verify(with: database, at: head)
    // `recovered` ends up nil if the cache must be rebuilt, because its lengths differ or reading it finds corruption.
    var recovered = verdict == .matches ? try await Self.recover(opening, inventory, scans, head, on: loop) : nil
    if recovered?.contents.hasCorruption == true, !follower.hasRebuilt { recovered = nil }
    let result: Recovered
    if let recovered {
      result = recovered
    } else {
      log.warning("cache_corrupt", ["path": opening.directory.path, "effect": "it is rebuilt from the database"])
      if verdict == .hasExtraBytes {
        // The cache has commits that the database has lost. Record their idempotency keys before discarding the cache.
        hasLostCommits = true
        for group in try await follower.lostKeys(at: head) { try await writer.commit(group) }
        head = try await database.head()
      }
      try await follower.reset(for: head, hasDiverged: verdict == .hasExtraBytes)
      result = try await Self.recover(opening, Self.catchUp(to: head, follower, on: loop), [:], head, on: loop)
    }
    contents = result.contents
    secrets = DatabaseSecrets(stored: try await database.secrets(of: head), key: key, writer: writer, log: log)
    var term = JournalTerm(
      identity: head.identity, after: try await database.lastTerm(of: head), now: WallClock.now,
      token: .random(in: .min ... .max))
    term.isElected = true
    // If the database may be a copy, the previous coordinator may still be active on the original.
    if mandate.mayBeCopy { term.mayBeCopy = true }
    // A database that has lost commits is like a restored backup: tasks may have run without a record.
    if hasLostCommits { term.isRestored = true }
    self.term = term
    try await writer.commit([.term(term)] + result.changes.map { .change($0) })
  }

  /// The result of reading the cache. Reading discards records that were never acknowledged, and `changes` makes the
  /// same truncations and deletions in the database.
  private typealias Recovered = (contents: JournalOpening.Contents, changes: [JournalChange])

  private static func catchUp(
    to head: JournalHead, _ follower: JournalFollower, on loop: EventLoop
  ) async throws -> CacheInventory {
    while try await !follower.advance(to: head) { try Task.checkCancellation() }
    await follower.cache.flush()
    let directory = follower.cache.journalDirectory
    return try await BlockingCall.run("journal-open", on: loop) { Result { try CacheInventory(directory) } }.get()
  }

  private static func recover(
    _ opening: JournalOpening, _ inventory: CacheInventory, _ scans: [UUIDv7: BatchScan], _ head: JournalHead,
    on loop: EventLoop
  ) async throws -> Recovered {
    var contents = try await BlockingCall.run("journal-open", on: loop) { opening.readBatches(continuing: scans) }
    contents.uptime = head.uptime
    let changes = try await BlockingCall.run("journal-open", on: loop) {
      Result { try inventory.changes(in: opening.directory) }
    }
    return (contents, try changes.get())
  }
}

extension JournalOpening.Contents {
  fileprivate var hasCorruption: Bool {
    // A truncation has a `copy` of the removed bytes only if they were corrupt.
    !unreadable.isEmpty || truncations.contains { $0.copy != nil }
      || batches.contains {
        switch $0.state {
        case .running(let recovery): !recovery.corruptionReports.isEmpty
        case .ended(let endedBatch): endedBatch.outcome.corruptionReport != nil
        case .evicted, .deleted, .lost: false
        }
      }
  }
}
