import Batch
import Clockwork
import Loop

/// What an elected coordinator inherits: everything that it needs to serve the journal.
struct Succession {
  let contents: JournalOpening.Contents
  let term: JournalTerm
  let secrets: DatabaseSecrets

  /// Brings the cache up to the head, reads it, and stores a new term.
  ///
  /// - Parameter opening: the cache's.
  init(
    after head: JournalHead, _ database: JournalDatabase, _ follower: JournalFollower, _ opening: JournalOpening,
    writer: FencedWriter, key: JournalKey?, on loop: EventLoop, log: Log
  ) async throws {
    var read = try await Self.read(head, follower, opening, on: loop)
    if read.contents.hasCorruption, !follower.hasRebuilt {
      log.warning("cache_corrupt", ["path": opening.folder.path, "effect": "it is rebuilt from the database"])
      follower.cache.invalidate()
      read = try await Self.read(head, follower, opening, on: loop)
    }
    contents = read.contents
    secrets = DatabaseSecrets(stored: try await database.secrets(of: head), key: key, writer: writer, log: log)
    var term = JournalTerm(
      identity: head.identity, after: try await database.lastTerm(of: head), now: WallClock.now,
      token: .random(in: .min ... .max))
    term.isElected = true
    self.term = term
    // Truncations need no commit: every coordinator makes the same ones, and the next write replaces the tail.
    try await writer.commit([.term(term)] + read.removed.map { .change(.drop($0, leavesEnd: false)) })
  }

  /// - Returns: also the batches and pools that recovery has removed, because they were never acknowledged.
  private static func read(
    _ head: JournalHead, _ follower: JournalFollower, _ opening: JournalOpening, on loop: EventLoop
  ) async throws -> (contents: JournalOpening.Contents, removed: Set<UUIDv7>) {
    while try await !follower.advance(to: head) { try Task.checkCancellation() }
    await follower.cache.settle()
    return try await BlockingCall.run("journal-open", on: loop) {
      Result {
        opening.folder.keep(workedTime: head.workedTime)
        let before = Set(try opening.folder.owners)
        return (opening.readBatches(), before.subtracting(try opening.folder.owners))
      }
    }.get()
  }
}

extension JournalOpening.Contents {
  fileprivate var hasCorruption: Bool {
    !unreadable.isEmpty || cuts.contains { $0.copy != nil }
      || batches.contains {
        switch $0.found {
        case .running(let recovery): !recovery.damage.isEmpty
        case .ended(let kept): kept.outcome.damage != nil
        case .shelved, .gone: false
        }
      }
  }
}
