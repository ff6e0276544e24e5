import Batch
import Clockwork
import Postgres

/// One change to the logs of a journal in PostgreSQL, stored as a row of `ignareo_changes`. Replaying the rows in order
/// rebuilds the log files.
enum JournalChange: Sendable {
  /// Replaces the log's contents from the write's offset on. An empty write truncates the log.
  case write(JournalWrite)
  /// Deletes the logs of a batch or a pool (a collection of input items).
  ///
  /// - Parameter leavesTombstone: whether the batch's `ended` log stays, marked as deleted, to preserve its idempotency
  ///   key.
  case drop(UUIDv7, leavesTombstone: Bool)

  /// The values of the `kind` column for a drop, keyed by `leavesTombstone`. All other values name a kind of log.
  private static let drops = [false: "drop", true: "expire"]

  /// The ID of the batch or pool whose logs change.
  var owner: UUIDv7 {
    switch self {
    case .write(let write): write.log.owner
    case .drop(let owner, _): owner
    }
  }

  /// The value of the `kind` column.
  var kind: String {
    switch self {
    case .write(let write): write.log.kind.rawValue
    case .drop(_, let leavesTombstone): Self.drops[leavesTombstone]!
    }
  }

  var write: JournalWrite? { if case .write(let write) = self { write } else { nil } }

  /// Reads the columns `owner`, `kind`, `position` and `bytes`. Returns nil if they are not a valid change.
  init?(_ row: PostgresRow) {
    guard let owner = row.text(0).flatMap({ UUIDv7($0) }), let kind = row.text(1), let offset = row.integer(2),
      offset >= 0, let bytes = row.bytes(3)
    else { return nil }
    if let kind = LogID.Kind(rawValue: kind) {
      self = .write(JournalWrite(log: LogID(owner, kind), offset: offset, parts: [bytes]))
    } else if let drop = Self.drops.first(where: { $0.value == kind }) {
      self = .drop(owner, leavesTombstone: drop.key)
    } else {
      return nil
    }
  }
}
