import Clockwork
import Loop
import Net
import Postgres

/// Deletes the rows of dropped (deleted) batches and pools (collections of input items) from a journal in PostgreSQL.
///
/// The journal's logs are rows of `ignareo_changes`, each with the ID of its batch or pool (`owner`) and its commit
/// number (`seq`). Committing a drop only adds a row of kind `drop` there, and queues the drop in `ignareo_garbage`.
/// This class works through that queue a few rows at a time on its own connection, so that commits do not wait for it.
/// It need not check that this coordinator still owns the journal, because a committed drop is final and IDs are never
/// reused.
///
/// Guarded by: the loop's thread.
final class GarbageCollector: @unchecked Sendable {
  private let client: PostgresClient
  private let loop: EventLoop
  private let statements: [PostgresStatement]
  private var isRunning = false
  /// Whether a drop was committed after the current transaction began.
  private var hasNewWork = false
  private var isClosed = false

  init(_ hosts: DatabaseHosts, journal: Int, on loop: EventLoop) throws(PostgresError) {
    client = try hosts.makeClient()
    self.loop = loop
    let oldest =
      "SELECT * FROM ignareo_garbage WHERE journal = $1 ORDER BY seq LIMIT \(DatabaseLimits.maxRowsPerDelete)"
    // The rows that the drop `g` makes obsolete. A drop can leave a tombstone (`leaves_end`), which preserves the
    // batch's idempotency key. The tombstone's rows, of kinds `ended` and `expire`, then stay.
    let rowsOfDrop = """
      FROM ignareo_changes c WHERE c.journal = g.journal AND c.owner = g.owner AND c.seq <= g.seq AND c.kind <> 'drop'
        AND NOT (g.leaves_end AND c.kind IN ('ended', 'expire'))
      """
    statements = [
      // Delete some rows of the oldest drops.
      """
      DELETE FROM ignareo_changes WHERE ctid = ANY (ARRAY (
        SELECT found.row FROM (\(oldest)) AS g,
          LATERAL (SELECT c.ctid AS row \(rowsOfDrop) LIMIT \(DatabaseLimits.maxRowsPerDelete)) AS found
        LIMIT \(DatabaseLimits.maxRowsPerDelete)))
      """,
      // Dequeue the drops that have no rows left.
      """
      DELETE FROM ignareo_garbage WHERE (journal, seq, owner, leaves_end) IN (
        SELECT * FROM (\(oldest)) AS g WHERE NOT EXISTS (SELECT \(rowsOfDrop)))
      """,
      // Delete the records of the drops themselves, once no coordinator's local copy can need to replay them.
      """
      DELETE FROM ignareo_changes WHERE ctid = ANY (ARRAY (
        SELECT ctid FROM ignareo_changes WHERE journal = $1 AND kind = 'drop' AND seq < least(
          (SELECT seq - \(DatabaseLimits.dropRetentionCommits) FROM ignareo_journals WHERE id = $1),
          (SELECT min(seq) FROM ignareo_garbage WHERE journal = $1))
        LIMIT \(16 * DatabaseLimits.maxRowsPerDelete)))
      """,
      "SELECT EXISTS (SELECT FROM ignareo_garbage WHERE journal = $1)",
    ].map { PostgresStatement($0, [.integer(journal)]) }
  }

  /// Runs until all drops committed so far are collected.
  func collect() {
    hasNewWork = isRunning
    guard !isRunning, !isClosed else { return }
    isRunning = true
    // Limit the lock wait. A session that timed out may still hold locks while it waits for a synchronous replica, and
    // later sessions must not pile up waiting for those locks.
    client.execute([.limitLockWait] + statements, timeout: DatabaseLimits.maxTimeout) { [self] result in
      // Errors are ignored here, because `FencedWriter` reports database failures.
      // `hasMore` is nil after an error, in which case the transaction is retried after a delay.
      let hasMore = try? result.get().rows.first?.bool(0)
      loop.schedule(after: hasMore == nil ? DatabaseLimits.timeout : .zero) { [self] in
        isRunning = false
        if hasMore != false || hasNewWork { collect() }
      }
    }
  }

  func close() {
    isClosed = true
    client.close()
  }
}
