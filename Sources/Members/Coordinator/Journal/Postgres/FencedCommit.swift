import Batch
import Clockwork
import Postgres

/// One transaction by the active coordinator (the owner) on a journal in PostgreSQL. It also renews the owner's lease.
/// The transaction is fenced: it takes effect only if the journal's row still has the owner's election token, and no
/// other commit came in between.
///
/// The transaction is idempotent, so it is sent again whenever its outcome is uncertain. Resending also waits for the
/// synchronous replica, which merely reading the outcome would not.
struct FencedCommit {
  enum Operation {
    case change(JournalChange)
    /// Stores a batch's secrets, or erases them if `encrypted` is nil.
    case secrets(of: UUIDv7, encrypted: [UInt8]?)
    /// Stores the owner's term: the record of its period of ownership, which nodes use to reject earlier owners.
    case term(JournalTerm)
  }

  enum Outcome: Equatable {
    case durable
    /// This coordinator no longer owns the journal.
    case deposed(reason: String)
    /// The database lacks commits that it has acknowledged.
    case commitsLost
  }

  let journal: Int
  let token: String
  /// The number of the last commit before this one.
  let previous: Int
  /// The number of this commit. It is greater than `previous`, unless the commit only renews the lease.
  let seq: Int
  let operations: [Operation]
  /// The total time that coordinators have run with this journal, in milliseconds.
  let uptime: Int64

  var changes: [JournalChange] { operations.compactMap { if case .change(let change) = $0 { change } else { nil } } }

  /// The condition that guards each statement after the first. It is true only if the first statement has updated, and
  /// thereby locked, the journal's row.
  private static let fence = "FROM ignareo_journals WHERE id = $1 AND token = $2 AND seq = $3"

  private func fenced(_ sql: String, _ parameters: PostgresValue...) -> PostgresStatement {
    PostgresStatement(sql, [.integer(journal), .text(token), .integer(seq)] + parameters)
  }

  /// The statements of the transaction. The first accepts either `previous` or `seq` as the stored number, so that a
  /// resent commit succeeds too. The last reads the journal's row back for `outcome`.
  var statements: [PostgresStatement] {
    var statements = [
      fenced(
        """
        UPDATE ignareo_journals SET seq = $3, worked = $5,
          lease_expires = clock_timestamp() + \(PostgresStatement.lease)
        WHERE id = $1 AND token = $2 AND seq IN ($3, $4)
        """, .integer(previous), .integer(Int(uptime)))
    ]
    statements += insert(changes)
    for operation in operations {
      switch operation {
      case .change: break
      case .secrets(let batch, let encrypted): statements.append(store(encrypted, for: batch))
      case .term(let term): statements.append(store(term))
      }
    }
    let columns = "token, seq, address, \(PostgresStatement.synchronousCommit)"
    return statements + [
      PostgresStatement("SELECT \(columns) FROM ignareo_journals WHERE id = $1", [.integer(journal)])
    ]
  }

  /// All bytes are sent as one binary parameter, which the statement splits into rows.
  private func insert(_ changes: [JournalChange]) -> [PostgresStatement] {
    guard !changes.isEmpty else { return [] }
    let sizes = changes.map { $0.write?.byteCount ?? 0 }
    // The offset of each change within the binary parameter. SQL's `substr` counts from 1.
    let starts = sizes.dropLast().reduce(into: [1]) { $0.append($0[$0.count - 1] + $1) }
    let rows = fenced(
      """
      INSERT INTO ignareo_changes SELECT id, seq, part, owner, kind, position, substr($9::bytea, start, size)
      FROM (SELECT id, seq \(Self.fence)) AS head,
        unnest($4::uuid[], $5::text[], $6::bigint[], $7::integer[], $8::integer[])
        WITH ORDINALITY AS change (owner, kind, position, start, size, part)
      ON CONFLICT DO NOTHING
      """, .array(changes.map(\.owner.text)), .array(changes.map(\.kind)),
      .array(changes.map { $0.write?.offset ?? 0 }),
      .array(starts), .array(sizes), .bytes(changes.flatMap { $0.write?.parts ?? [] }))
    guard changes.contains(where: { $0.write == nil }) else { return [rows] }
    // Queue the deleted batches and pools for the garbage collector. The kind `expire` is a drop that leaves a
    // tombstone.
    let garbage = fenced(
      """
      INSERT INTO ignareo_garbage SELECT journal, seq, owner, kind = 'expire' FROM ignareo_changes
      WHERE (journal, seq) = (SELECT id, seq \(Self.fence)) AND kind IN ('drop', 'expire') ON CONFLICT DO NOTHING
      """)
    return [rows, garbage]
  }

  private func store(_ encrypted: [UInt8]?, for batch: UUIDv7) -> PostgresStatement {
    guard let encrypted else {
      return fenced(
        "DELETE FROM ignareo_secrets WHERE journal = (SELECT id \(Self.fence)) AND batch = $4::uuid", .text(batch.text))
    }
    return fenced(
      """
      INSERT INTO ignareo_secrets SELECT id, $4::uuid, $5::bytea \(Self.fence)
      ON CONFLICT (journal, batch) DO UPDATE SET encrypted = excluded.encrypted
      """, .text(batch.text), .bytes([encrypted[...]]))
  }

  private func store(_ term: JournalTerm) -> PostgresStatement {
    // Mark any loss of commits as handled. From here on, the term records whether batches must still be paused.
    fenced(
      """
      WITH head AS (
        UPDATE ignareo_journals SET handled_losses = losses WHERE id = $1 AND token = $2 AND seq = $3
        RETURNING id, election)
      UPDATE ignareo_elections SET term = $4 FROM head WHERE journal = id AND number = election
      """, .text(term.text))
  }

  /// - Parameter rows: the result of `statements`.
  func outcome(_ rows: [PostgresRow]) -> Outcome {
    // The columns are 0: token, 1: seq, 2: address.
    guard let row = rows.first, let stored = row.integer(1) else { return .deposed(reason: "the journal was deleted") }
    if row.text(0) == token, stored == seq { return .durable }
    guard stored >= previous else { return .commitsLost }
    guard row.text(0) != nil else { return .deposed(reason: "the lease was revoked") }
    return .deposed(reason: "the coordinator at \(row.text(2) ?? "another address") has taken over")
  }
}
