import Clockwork
import Postgres

/// Statements shared by the leader election and the commits of a journal in PostgreSQL. The elected coordinator (the
/// owner) holds a lease, which is stored with its election token in the journal's row.
extension PostgresStatement {
  /// The duration of the lease, as an SQL expression.
  static let lease = "interval '\(Int(DatabaseLimits.lease.inMilliseconds)) milliseconds'"

  static let limitLockWait = PostgresStatement("SELECT set_config('lock_timeout', '1s', true)")

  /// SQL columns that make this transaction's commit wait for the disk and any synchronous replica, and warn if that
  /// wait is cancelled, whatever the server's defaults are.
  static let synchronousCommit = """
    CASE WHEN current_setting('synchronous_commit') IN ('off', 'local')
      THEN set_config('synchronous_commit', 'on', true) END, set_config('client_min_messages', 'warning', true)
    """

  static let awaitReplica = PostgresStatement("SELECT \(synchronousCommit)")

  /// Records that the database has lost commits, and revokes the owner's token. The next owner pauses all batches. A
  /// loss counts once, even if several coordinators report it. No election can happen for the duration of one lease,
  /// which gives the coordinators time to store the lost idempotency keys.
  ///
  /// - Parameter lossCount: the journal's loss count at the time of the lost commits.
  static func reportLoss(of journal: Int, after lossCount: Int) -> PostgresStatement {
    PostgresStatement(
      """
      UPDATE ignareo_journals SET losses = $2 + 1, token = NULL, address = NULL,
        lease_expires = clock_timestamp() + \(lease)
      WHERE id = $1 AND losses <= $2
      """, [.integer(journal), .integer(lossCount)])
  }

  /// Ends the session that holds the lock on a journal's row, if the lease has expired or is the caller's own. A client
  /// that is frozen or cut off in the middle of a transaction holds that lock past every server-side timeout.
  ///
  /// A session that waits for a table lock or for the replica is spared, because it continues by itself. Ending a wait
  /// for the replica would also expose a commit that the replica lacks.
  static func evictLockHolder(of name: String, token: String) -> PostgresStatement {
    PostgresStatement(
      """
      SELECT pg_terminate_backend(pid) FROM ignareo_journals JOIN pg_stat_activity ON backend_xid = xmax
      WHERE name = $1 AND (lease_expires < clock_timestamp() OR token = $2)
        AND coalesce(wait_event, '') NOT IN ('relation', 'SyncRep')
      """, [.text(name), .text(token)])
  }
}

extension PostgresValue {
  /// - Parameter elements: values that need no quoting in an array literal.
  static func array(_ elements: [some CustomStringConvertible]) -> PostgresValue {
    .text("{\(elements.map(\.description).joined(separator: ","))}")
  }
}

extension PostgresError {
  /// An error that the journal code detects itself, and that no retry fixes. SQLSTATE class 55 is "object not in
  /// prerequisite state".
  static func journal(_ message: String) -> PostgresError { PostgresError(sqlState: "55000", message: message) }

  static func newerSchema(_ version: Int) -> PostgresError {
    .journal(
      "the database has schema version \(version), which is newer than this program's \(JournalSchema.version); "
        + "upgrade Ignareo, or use another database")
  }

  static func leaseOfOlderRelease(journal: String, holder: String?) -> PostgresError {
    .journal(
      "the database needs a migration, but \(holder ?? "a coordinator") still runs the journal '\(journal)' with an "
        + "older release. Nothing was changed. Upgrade all nodes first. Then stop all standbys and the active "
        + "coordinator of every journal in this database, and start the new coordinators")
  }

  var isLockTimeout: Bool { sqlState == "55P03" }
  var isUniqueViolation: Bool { sqlState == "23505" }
  var isUndefinedTable: Bool { sqlState == "42P01" }
  var isPermissionDenied: Bool { sqlState == "42501" }
  var isDiskFull: Bool { sqlState == "53100" }

  /// Whether the host is unreachable, read-only or shutting down, in which case another host may have replaced it.
  var isHostFailure: Bool {
    // SQLSTATE class 08 is a connection exception, and 57P is a shutdown or a similar intervention. An error without a
    // SQLSTATE did not come from the server.
    !isAuthenticationFailure && sqlState.map { isReadOnly || $0.hasPrefix("08") || $0.hasPrefix("57P") } ?? true
  }

  /// The server is unreachable, starting up or busy, or another coordinator is creating or migrating the same tables.
  var isTransientAtStart: Bool {
    // In order: cannot_connect_now, too_many_connections, unique_violation, duplicate_table, duplicate_object,
    // undefined_column, serialization_failure and deadlock_detected.
    sqlState.map { ["57P03", "53300", "23505", "42P07", "42710", "42703", "40001", "40P01"].contains($0) }
      ?? !isAuthenticationFailure
  }

  /// The error message, plus a remedy if the server's text does not suggest one.
  var messageWithAdvice: String {
    switch sqlState {
    case "42501": "\(message) (it needs CREATE on its schema, and must own the tables named ignareo_* to migrate them)"
    case "53100": "the database is full: \(message)"
    default: message
    }
  }
}
