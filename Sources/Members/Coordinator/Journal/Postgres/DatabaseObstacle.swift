import Postgres

/// A condition in a reachable database that blocks the commits of every coordinator. The active coordinator is not the
/// cause, so a failover to a standby would not help.
enum DatabaseObstacle: Equatable {
  case tableLock(table: String, mode: String, process: String)
  case missingReplica

  /// Finds an obstacle. The query reads only system catalogs, so no obstacle can block it. It includes locks that are
  /// not granted yet, because they also block later statements. PostgreSQL shows wait events only for sessions of the
  /// same role.
  static let query = PostgresStatement(
    """
    SELECT relname::text, mode, pid::text FROM pg_locks JOIN pg_class ON pg_class.oid = relation
    WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND locktype = 'relation'
      AND relname ~ '^ignareo_(journals|elections|changes|garbage|secrets|schema)$' AND pg_table_is_visible(relation)
      AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
    UNION ALL
    SELECT NULL, NULL, NULL FROM pg_stat_activity
    WHERE datname = current_database() AND wait_event = 'SyncRep' AND strpos(query, 'ignareo_') > 0
      AND query_start < clock_timestamp() - interval '2 seconds'
    ORDER BY 1, 3 LIMIT 1
    """)

  /// - Parameter rows: the result of `query`.
  init?(_ rows: [PostgresRow]) {
    guard let row = rows.first else { return nil }
    // The query returns a table name, lock mode and process ID for a lock, and only NULLs for a missing replica.
    self =
      row.text(0).map { .tableLock(table: $0, mode: row.text(1) ?? "", process: row.text(2) ?? "unknown") }
      ?? .missingReplica
  }

  var text: String {
    switch self {
    case .tableLock(let table, let mode, let process):
      "the table \(table) is locked (\(mode)) by PostgreSQL process \(process), as by LOCK TABLE or VACUUM FULL; "
        + "wait for it, or end it with pg_terminate_backend"
    case .missingReplica:
      "commits wait for a synchronous replica that does not confirm them; start it, or remove it from "
        + "synchronous_standby_names"
    }
  }
}
