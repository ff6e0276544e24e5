import Batch
import Clockwork
import Loop
import Postgres

/// The lengths of the logs in the cache (a coordinator's local copy of a journal in PostgreSQL), for comparison with
/// the database.
///
/// The cache's stored position shows only which commits were replayed. The files may have lost bytes since then, or may
/// hold later commits that the database has lost.
struct CacheInventory: Sendable {
  enum Verdict { case matches, lacksBytes, hasExtraBytes }

  /// For an ended batch, only the `ended` log is listed, because recovery does not touch its other logs.
  private var lengths: [LogID: Int] = [:]

  /// Blocks.
  init(_ directory: JournalDirectory) throws(FileError) {
    for owner in try directory.owners {
      let ended = LogID(owner, .ended)
      if let length = try directory.byteCount(of: ended), length > 0 {
        lengths[ended] = length
        continue
      }
      for log in LogID.Kind.allCases.map({ LogID(owner, $0) }) {
        lengths[log] = try directory.byteCount(of: log) ?? 0
      }
    }
  }

  func verify(with database: JournalDatabase, at head: JournalHead) async throws(PostgresError) -> Verdict {
    var verdict = Verdict.matches
    for (log, stored) in try await database.lengths(of: Array(lengths.keys), in: head) {
      let cached = lengths[log] ?? 0
      if cached < stored { verdict = .lacksBytes }
      // Extra bytes in the cache mean that the database has lost commits. The exception is an `ended` log that also
      // exists in the database (`stored > 0`), because the marker for a deleted batch is appended only to the cached
      // copy.
      if cached > stored, log.kind != .ended || stored == 0 { return .hasExtraBytes }
    }
    return verdict
  }

  /// Returns the truncations and deletions that have happened in the directory since the inventory was taken. Blocks.
  func changes(in directory: JournalDirectory) throws(FileError) -> [JournalChange] {
    let removed = Set(lengths.keys.map(\.owner)).subtracting(try directory.owners)
    var changes = removed.map { JournalChange.drop($0, leavesTombstone: false) }
    for (log, before) in lengths where before > 0 && !removed.contains(log.owner) {
      guard let now = try directory.byteCount(of: log), now < before else { continue }
      changes.append(.write(JournalWrite(log: log, offset: now, parts: [])))
    }
    return changes
  }
}
