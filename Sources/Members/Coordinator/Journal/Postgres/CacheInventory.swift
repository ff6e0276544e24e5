import Batch
import Clockwork
import Loop
import Postgres

/// The lengths of a cache's logs. A cache's position says only what was replayed into it. Its files may have lost bytes
/// since, or hold commits beyond that position which the database has lost.
struct CacheInventory: Sendable {
  enum Verdict { case matches, lacksBytes, hasExtraBytes }

  /// Of an ended batch only the `ended` log, whose others recovery does not touch.
  private var lengths: [LogID: Int] = [:]

  /// Blocks.
  init(_ folder: JournalFolder) throws(FileError) {
    for owner in try folder.owners {
      let ended = LogID(owner, .ended)
      if let length = try folder.byteCount(of: ended), length > 0 {
        lengths[ended] = length
        continue
      }
      for log in LogID.Kind.allCases.map({ LogID(owner, $0) }) {
        lengths[log] = try folder.byteCount(of: log) ?? 0
      }
    }
  }

  func verify(with database: JournalDatabase, at head: JournalHead) async throws(PostgresError) -> Verdict {
    var verdict = Verdict.matches
    for (log, stored) in try await database.lengths(of: Array(lengths.keys), in: head) {
      let cached = lengths[log] ?? 0
      if cached < stored { verdict = .lacksBytes }
      // The mark of an expired batch is appended in the cache alone.
      if cached > stored, log.kind != .ended || stored == 0 { return .hasExtraBytes }
    }
    return verdict
  }

  /// The truncations and drops that have happened in the directory since. Blocks.
  func changes(in folder: JournalFolder) throws(FileError) -> [JournalChange] {
    let removed = Set(lengths.keys.map(\.owner)).subtracting(try folder.owners)
    var changes = removed.map { JournalChange.drop($0, leavesEnd: false) }
    for (log, before) in lengths where before > 0 && !removed.contains(log.owner) {
      guard let now = try folder.byteCount(of: log), now < before else { continue }
      changes.append(.write(JournalWrite(log: log, offset: now, parts: [])))
    }
    return changes
  }
}
