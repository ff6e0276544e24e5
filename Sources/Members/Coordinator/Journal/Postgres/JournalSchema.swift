import Postgres

/// The PostgreSQL tables that store journals, and their migrations.
enum JournalSchema {
  static var version: Int { migrations.count }

  /// Element N migrates the tables from version N to N + 1. Never edit a migration that has been released.
  private static let migrations = [
    [
      // One row for each journal. Every commit updates the row only if `token` is still that of the committing
      // coordinator, which fences off coordinators that have been replaced.
      """
      CREATE TABLE ignareo_journals (
        id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text NOT NULL UNIQUE, identity text NOT NULL,
        election bigint NOT NULL DEFAULT 0, token text, seq bigint NOT NULL DEFAULT 0,
        expires timestamptz NOT NULL DEFAULT '-infinity', address text, worked bigint NOT NULL DEFAULT 0, key_id text,
        losses integer NOT NULL DEFAULT 0, handled_losses integer NOT NULL DEFAULT 0,
        group_id uuid NOT NULL DEFAULT gen_random_uuid())
      """,
      """
      CREATE TABLE ignareo_elections (
        journal integer NOT NULL REFERENCES ignareo_journals ON DELETE CASCADE, number bigint NOT NULL,
        token text NOT NULL, first_seq bigint NOT NULL, term text, PRIMARY KEY (journal, number))
      """,
      """
      CREATE TABLE ignareo_changes (
        journal integer NOT NULL REFERENCES ignareo_journals ON DELETE CASCADE, seq bigint NOT NULL,
        part integer NOT NULL, owner uuid NOT NULL, kind text NOT NULL, position bigint NOT NULL, bytes bytea NOT NULL,
        PRIMARY KEY (journal, seq, part))
      """,
      // Compression would cost more CPU time than the rest of a commit.
      "ALTER TABLE ignareo_changes ALTER bytes SET STORAGE EXTERNAL",
      "CREATE INDEX ON ignareo_changes (journal, owner, kind, seq, part)",
      "CREATE INDEX ON ignareo_changes (journal, seq) WHERE kind = 'drop'",
      // Drops (deletions of a batch or pool) whose rows have yet to be removed from `ignareo_changes`.
      """
      CREATE TABLE ignareo_garbage (
        journal integer NOT NULL REFERENCES ignareo_journals ON DELETE CASCADE, seq bigint NOT NULL,
        owner uuid NOT NULL, leaves_end boolean NOT NULL, PRIMARY KEY (journal, seq, owner, leaves_end))
      """,
      """
      CREATE TABLE ignareo_secrets (
        journal integer NOT NULL REFERENCES ignareo_journals ON DELETE CASCADE, batch uuid NOT NULL,
        encrypted bytea NOT NULL, PRIMARY KEY (journal, batch))
      """,
      // Filler that reserves disk space, so that a drop can be recorded in a full database. A failed refill keeps the
      // pages that it has allocated unless a vacuum truncates them, so that truncation is disabled. The type `name`
      // needs no TOAST index, which TRUNCATE would need free space to recreate.
      "CREATE TABLE ignareo_reserve (filler name) WITH (fillfactor = 10, vacuum_truncate = false)",
      fillReserve.sql,
    ],
    [
      // A coordinator of schema 1 may be running as a standby. Without this column it can neither take the lease nor
      // commit.
      "ALTER TABLE ignareo_journals RENAME expires TO lease_expires",
      // The table is locked now. If such a standby has taken a lease since `firstSchemaLease` was read, this rolls back
      // with an error that is retried.
      """
      DO $$ BEGIN
        IF EXISTS (SELECT FROM ignareo_journals WHERE lease_expires > clock_timestamp()) THEN
          RAISE serialization_failure USING MESSAGE = 'a coordinator took a lease during the migration';
        END IF;
      END $$
      """,
    ],
  ]

  /// In schema 1, returns one unexpired lease of any journal: the journal's name, the holder's URL, and the expiry.
  static let firstSchemaLease = PostgresStatement(
    "SELECT name, address, expires::text FROM ignareo_journals WHERE expires > clock_timestamp() ORDER BY expires DESC "
      + "LIMIT 1")

  /// Fills `ignareo_reserve` with about 1 MiB, if it is empty.
  static let fillReserve = PostgresStatement(
    "INSERT INTO ignareo_reserve SELECT '' FROM generate_series(1, 1024) WHERE NOT EXISTS (SELECT FROM ignareo_reserve)"
  )
  static let releaseReserve = PostgresStatement("TRUNCATE ignareo_reserve")

  /// Returns one row with a boolean: whether the tables exist.
  static let exists = PostgresStatement("SELECT to_regclass('ignareo_schema') IS NOT NULL")
  static let storedVersion = PostgresStatement("SELECT max(version) FROM ignareo_schema")

  /// The statements that migrate from version `stored`, to be run as one transaction. If two coordinators race, the
  /// loser's transaction fails and changes nothing.
  static func migration(from stored: Int) -> [PostgresStatement] {
    let sql =
      ["CREATE TABLE IF NOT EXISTS ignareo_schema (version integer PRIMARY KEY)"]
      + (stored..<version).flatMap { ["INSERT INTO ignareo_schema VALUES (\($0 + 1))"] + migrations[$0] }
    return sql.map { PostgresStatement($0) }
  }
}
