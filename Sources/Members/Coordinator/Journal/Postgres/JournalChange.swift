import Batch
import Clockwork
import Postgres

/// One change to the stored logs: a row of `ignareo_changes`. Replaying the rows in order rebuilds the files.
enum JournalChange: Sendable {
  /// Replaces everything from the offset on. Without bytes it truncates.
  case write(JournalWrite)
  /// - Parameter leavesEnd: the `ended` log stays, marked as gone.
  case drop(UUIDv7, leavesEnd: Bool)

  /// The values of the column `kind` that name no log.
  private static let drops = [false: "drop", true: "expire"]

  var owner: UUIDv7 {
    switch self {
    case .write(let write): write.log.owner
    case .drop(let owner, _): owner
    }
  }

  var kind: String {
    switch self {
    case .write(let write): write.log.kind.rawValue
    case .drop(_, let leavesEnd): Self.drops[leavesEnd]!
    }
  }

  var write: JournalWrite? { if case .write(let write) = self { write } else { nil } }

  /// Reads the columns owner, kind, position and bytes; nil if they hold no change.
  init?(_ row: PostgresRow) {
    guard let owner = row.text(0).flatMap({ UUIDv7($0) }), let kind = row.text(1), let offset = row.integer(2),
      offset >= 0, let bytes = row.bytes(3)
    else { return nil }
    if let kind = LogID.Kind(rawValue: kind) {
      self = .write(JournalWrite(log: LogID(owner, kind), offset: offset, parts: [bytes]))
    } else if let drop = Self.drops.first(where: { $0.value == kind }) {
      self = .drop(owner, leavesEnd: drop.key)
    } else {
      return nil
    }
  }
}
