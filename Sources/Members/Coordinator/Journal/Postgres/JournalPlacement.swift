import Postgres

/// Ensures that a new journal is created on the right database host, and in the schema that the operator has
/// configured. Fails if a journal with the same name already exists in another schema.
enum JournalPlacement {
  /// Must be called before the tables or the journal are created.
  static func prepare(_ database: JournalDatabase) async throws(PostgresError) {
    if let wanted = database.url.searchPath {
      let actual = try await database.run(PostgresStatement("SHOW search_path")).first?.text(0) ?? ""
      guard schemas(in: actual) == schemas(in: wanted) else {
        throw .journal("the server has ignored search_path=\(wanted); \(PostgresError.poolerAdvice)")
      }
    }
    // The remaining checks apply only if the journal does not exist in the configured schema yet.
    guard try await schema(of: database, in: "ignareo_journals") == nil else { return }
    await database.hosts.preferPromotedHost()
    // Older releases ignore PGOPTIONS, so a journal that they created is on the role's default search path.
    var url = database.url
    url.options = nil
    let defaultPathDatabase = try JournalDatabase(url, name: database.name, on: database.loop)
    defer { defaultPathDatabase.close() }
    for table in ["ignareo_journals", "public.ignareo_journals"] {
      guard let schema = try await schema(of: defaultPathDatabase, in: table) else { continue }
      // Another coordinator may have just created the journal in the configured schema.
      guard try await self.schema(of: database, in: "ignareo_journals") == nil else { return }
      throw .journal(
        "the journal '\(database.name)' exists in the schema \(schema), but search_path leads elsewhere. To keep it, "
          + "set search_path=\(schema) in PGOPTIONS or ?options=, or stop its coordinators and move each table "
          + "ignareo_* with ALTER TABLE … SET SCHEMA. For an empty journal, pass another --journal-name")
    }
  }

  /// Normalizes a search path for comparison, because a connection pooler may quote the names.
  private static func schemas(in path: String) -> String { path.filter { !"\" ".contains($0) } }

  /// The name of the schema that contains `table`. Returns nil unless the table exists, is readable, and has a row for
  /// this journal.
  private static func schema(of database: JournalDatabase, in table: String) async throws(PostgresError) -> String? {
    let query = PostgresStatement(
      "SELECT relnamespace::regnamespace::text FROM \(table) j JOIN pg_class c ON c.oid = j.tableoid WHERE name = $1",
      [.text(database.name)])
    do throws(PostgresError) { return try await database.run(query).first?.text(0) } catch {
      guard error.isUndefinedTable || error.isPermissionDenied else { throw error }
      return nil
    }
  }
}
