import Batch
import Clockwork
import Loop
import Net
import Postgres

/// Access to a named journal in PostgreSQL that does not require owning it: setup, reading and leader election.
///
/// The elected coordinator (the owner) holds a lease, and is identified by a random token. The head is the journal's
/// row in `ignareo_journals`, which has that token and the number of the last commit.
///
/// Guarded by: the loop's thread.
final class JournalDatabase: @unchecked Sendable {
  /// Consecutive changes to the journal's logs.
  struct Page {
    let changes: [JournalChange]
    /// The position after the last of these changes.
    let end: CachePosition
  }

  let url: PostgresURL
  let name: String
  /// Selects which of the hosts in `url` to connect to.
  let hosts: DatabaseHosts
  let loop: EventLoop
  private let client: PostgresClient

  init(_ url: PostgresURL, name: String, on loop: EventLoop) throws(PostgresError) {
    self.url = url
    self.name = name
    self.loop = loop
    hosts = try DatabaseHosts(url, journal: name, on: loop)
    client = try hosts.makeClient()
  }

  func close() {
    client.close()
    hosts.close()
  }

  /// Runs the statements as one transaction, and returns the rows of the last.
  @discardableResult func run(
    _ statements: PostgresStatement..., timeout: Duration = DatabaseLimits.timeout
  ) async throws(PostgresError) -> [PostgresRow] {
    try await client.execute(statements, timeout: timeout).rows
  }

  // MARK: Setup

  /// Creates or migrates the tables. Waits a while for a database that is not up yet.
  ///
  /// - Parameter onWait: called once with the cause, if the database is not ready.
  func prepare(onWait: (String) -> Void = { _ in }) async throws(PostgresError) {
    let deadline = loop.now + DatabaseLimits.startWait
    var hasWaited = false
    while true {
      do throws(PostgresError) {
        try await JournalPlacement.prepare(self)
        return try await migrate()
      } catch {
        guard error.isTransientAtStart, loop.now < deadline else { throw await explain(error) }
        if !exchange(&hasWaited, with: true) { onWait(error.messageWithAdvice) }
        guard (try? await loop.sleep(for: DatabaseLimits.retryDelay)) != nil else { throw error }
      }
    }
  }

  /// Creates the tables, or upgrades them to this release's schema. Throws if a newer release has migrated them.
  private func migrate() async throws(PostgresError) {
    guard try await storedVersion() < JournalSchema.version else { return }
    // A former primary may still be writable, and must not be the only host with the new schema.
    await hosts.preferPromotedHost()
    let stored = try await storedVersion()
    guard stored < JournalSchema.version else { return }
    if stored == 1 { try await awaitFirstSchemaLeases() }
    _ = try await client.execute(JournalSchema.migration(from: stored), timeout: DatabaseLimits.maxTimeout)
  }

  /// The version of the tables, or 0 if there are none. Throws if it is newer than this release's.
  private func storedVersion() async throws(PostgresError) -> Int {
    let exists = try await run(JournalSchema.exists).first?.bool(0) == true
    let stored = exists ? try await run(JournalSchema.storedVersion).first?.integer(0) ?? 0 : 0
    guard stored <= JournalSchema.version else { throw .newerSchema(stored) }
    return stored
  }

  /// Waits for the leases of killed coordinators to expire. Throws if one is renewed, because its holder is running.
  private func awaitFirstSchemaLeases() async throws(PostgresError) {
    let deadline = loop.now + DatabaseLimits.lease * 2
    var expiry: String?
    while let lease = try await run(JournalSchema.firstSchemaLease).first {
      guard expiry == nil || expiry == lease.text(2), loop.now < deadline,
        (try? await loop.sleep(for: DatabaseLimits.retryDelay)) != nil
      else { throw .leaseOfOlderRelease(journal: lease.text(0) ?? "", holder: lease.text(1)) }
      expiry = lease.text(2)
    }
  }

  /// Creates the journal unless it exists.
  func create(identity: String) async throws(PostgresError) {
    // The condition keeps the statement from waiting for a frozen owner's row lock.
    let insert = PostgresStatement(
      """
      INSERT INTO ignareo_journals (name, identity) SELECT $1::text, $2::text
      WHERE NOT EXISTS (SELECT FROM ignareo_journals WHERE name = $1::text) ON CONFLICT DO NOTHING
      """, [.text(name), .text(identity)])
    do throws(PostgresError) { try await run(insert) } catch { throw await explain(error) }
  }

  /// Returns the condition that blocks all commits, or nil if there is none or the query fails.
  func obstacle() async -> DatabaseObstacle? { DatabaseObstacle((try? await run(DatabaseObstacle.query)) ?? []) }

  /// Replaces a timeout with its cause, if the database knows one.
  private func explain(_ error: PostgresError) async -> PostgresError {
    guard error.sqlState == nil, !error.isAuthenticationFailure, let obstacle = await obstacle() else { return error }
    return .journal(obstacle.text)
  }

  /// Whether the loss of the primary can lose acknowledged commits.
  func lacksSynchronousReplica() async throws(PostgresError) -> Bool {
    try await run(PostgresStatement("SELECT current_setting('synchronous_standby_names') = ''")).first?.bool(0) ?? true
  }

  // MARK: Reading

  /// Reads the head. The wait for a table lock is limited, because the session of a request that timed out would
  /// otherwise remain on the server, and such sessions would pile up.
  func head() async throws(PostgresError) -> JournalHead {
    try JournalHead(await run(.limitLockWait, JournalHead.query(name: name)), name: name)
  }

  /// Reads the next changes after `position`, up to the head's last commit. A page is limited in both rows and bytes.
  /// Changes are ordered by `seq` (the commit's number) and `part` (the change's number within the commit).
  func page(after position: CachePosition, of head: JournalHead) async throws(PostgresError) -> Page {
    let query = PostgresStatement(
      """
      SELECT owner::text, kind, position, bytes, seq, part FROM (
        SELECT *, sum(octet_length(bytes)) OVER (ORDER BY seq, part) - octet_length(bytes) AS before FROM (
          SELECT * FROM ignareo_changes
          WHERE journal = $1 AND (journal, seq, part) > ($1, $2::bigint, $3::integer) AND seq <= $4
          ORDER BY journal, seq, part LIMIT \(DatabaseLimits.page.rows)) AS next) AS summed
      WHERE before < \(DatabaseLimits.page.bytes) ORDER BY seq, part
      """, [head.id, position.seq, position.part ?? Int(Int32.max), head.seq].map { .integer($0) })
    let rows = try await run(.limitLockWait, query, timeout: DatabaseLimits.maxTimeout)
    let changes = rows.compactMap(JournalChange.init)
    guard changes.count == rows.count else { throw .journal("ignareo_changes has a row that this version cannot read") }
    var end = position
    end.lossCount = head.lossCount
    let bytes = changes.reduce(0) { $0 + ($1.write?.byteCount ?? 0) }
    // A full page may end in the middle of a commit. Any other page reaches the head.
    if rows.count == DatabaseLimits.page.rows || bytes >= DatabaseLimits.page.bytes, let seq = rows.last?.integer(4) {
      end.advance(to: seq, part: rows.last?.integer(5), by: head.author(of: seq))
    } else {
      end.advance(to: head.seq, by: head.author(of: head.seq))
    }
    return Page(changes: changes, end: end)
  }

  /// The length of each log, or 0 if it has no rows.
  func lengths(of logs: [LogID], in head: JournalHead) async throws(PostgresError) -> [LogID: Int] {
    var all: [LogID: Int] = [:]
    for start in stride(from: 0, to: logs.count, by: DatabaseLimits.logsPerQuery) {
      let part = logs[start...].prefix(DatabaseLimits.logsPerQuery)
      all.merge(zip(part, try await lengths(ofPart: part, in: head))) { $1 }
    }
    return all
  }

  /// The lengths of as many logs as fit in one query, in the order of `logs`.
  private func lengths(ofPart logs: ArraySlice<LogID>, in head: JournalHead) async throws(PostgresError) -> [Int] {
    let query = PostgresStatement(
      """
      SELECT (
        SELECT position + octet_length(bytes) FROM ignareo_changes c
        WHERE journal = $1 AND c.owner = log.owner AND c.kind = log.kind ORDER BY seq DESC, part DESC LIMIT 1)
      FROM unnest($2::uuid[], $3::text[]) WITH ORDINALITY AS log (owner, kind, number) ORDER BY number
      """, [.integer(head.id), .array(logs.map(\.owner.text)), .array(logs.map(\.kind.rawValue))])
    return try await run(query, timeout: DatabaseLimits.maxTimeout).map { $0.integer(0) ?? 0 }
  }

  /// The most recently stored term (the record of one coordinator's period of ownership); nil for a new journal.
  func lastTerm(of head: JournalHead) async throws(PostgresError) -> JournalTerm? {
    let sql = "SELECT term FROM ignareo_elections WHERE journal = $1 AND term IS NOT NULL ORDER BY number DESC LIMIT 1"
    guard let text = try await run(PostgresStatement(sql, [.integer(head.id)])).first?.text(0) else { return nil }
    guard let term = JournalTerm(text: text) else { throw .journal("this version cannot read the stored term") }
    return term
  }

  /// The encrypted secrets of each batch.
  func secrets(of head: JournalHead) async throws(PostgresError) -> [UUIDv7: ArraySlice<UInt8>] {
    var secrets: [UUIDv7: ArraySlice<UInt8>] = [:]
    var last = "00000000-0000-0000-0000-000000000000"
    while true {
      let rows = try await run(
        PostgresStatement(
          """
          SELECT batch::text, encrypted FROM ignareo_secrets WHERE journal = $1 AND batch > $2::uuid
          ORDER BY ignareo_secrets.batch LIMIT 64
          """, [.integer(head.id), .text(last)]))
      for row in rows { if let batch = row.text(0).flatMap({ UUIDv7($0) }) { secrets[batch] = row.bytes(1) } }
      guard let next = rows.last?.text(0) else { return secrets }
      last = next
    }
  }

  // MARK: The election

  /// Takes the lease if it has expired. After a failure, retry with the same token, because the attempt may have
  /// succeeded.
  ///
  /// - Parameter preempts: whether to take the lease even if it has not expired.
  /// - Returns: the head after the attempt, which has the winner's token.
  func claim(token: String, address: String?, keyID: String?, preempts: Bool = false) async throws(PostgresError)
    -> JournalHead
  {
    // `key_id` identifies the key that encrypts secrets, so it changes only while no secrets are stored. A retry with
    // the same token does not count as a new election. The claim fails if the tables have another schema version.
    let update = PostgresStatement(
      """
      WITH won AS (
        UPDATE ignareo_journals SET token = $2, address = $3,
          key_id = CASE WHEN $4::text IS NULL OR EXISTS (SELECT FROM ignareo_secrets WHERE journal = id)
            THEN key_id ELSE $4 END,
          election = election + CASE WHEN token = $2 THEN 0 ELSE 1 END,
          lease_expires = clock_timestamp() + \(PostgresStatement.lease)
        WHERE name = $1 AND (lease_expires < clock_timestamp() OR token = $2 OR \(preempts))
          AND (SELECT max(version) FROM ignareo_schema) = \(JournalSchema.version)
        RETURNING id, election, token, seq)
      INSERT INTO ignareo_elections SELECT id, election, token, seq + 1 FROM won ON CONFLICT DO NOTHING
      """, [.text(name), .text(token), address.map { .text($0) } ?? .null, keyID.map { .text($0) } ?? .null])
    // Delete old elections, but never the last one that has a stored term.
    let prune = PostgresStatement(
      """
      DELETE FROM ignareo_elections e USING ignareo_journals j
      WHERE name = $1 AND j.token = $2 AND e.journal = id AND number <= election - \(DatabaseLimits.retainedElections)
        AND number < (SELECT max(number) FROM ignareo_elections WHERE journal = id AND term IS NOT NULL)
      """, [.text(name), .text(token)])
    let head: JournalHead
    do throws(PostgresError) {
      let rows = try await run(.limitLockWait, .awaitReplica, update, prune, JournalHead.query(name: name))
      head = try JournalHead(rows, name: name)
    } catch {
      if error.isLockTimeout { await evictLockHolder(token: token) }
      throw error
    }
    // If no coordinator won, a newer release may have migrated the tables. `migrate` then throws an error that says so.
    if head.token != token, !head.isLeased { try await migrate() }
    return head
  }

  /// Records a step in a voluntary handover of the lease: the owner offers the lease, and a standby accepts it. Returns
  /// the offer's new state, or nil after a failure.
  @discardableResult func record(_ step: LeaseOffer, owner token: String) async -> LeaseOffer? {
    try? await run(.limitLockWait, step.statement(journal: name, owner: token)).first?.text(0).flatMap(LeaseOffer.init)
  }

  /// Commits operations from a coordinator that is not the owner, by seizing the lease. The current owner loses the
  /// journal. The next owner is elected when the seized lease expires, and reads the operations then.
  func forceCommit(_ operations: [FencedCommit.Operation]) async throws(PostgresError) {
    let token = FencedWriter.makeToken()
    let head = try await claim(token: token, address: nil, keyID: nil, preempts: true)
    let commit = FencedCommit(
      journal: head.id, token: token, previous: head.seq, seq: head.seq + 1, operations: operations,
      uptime: head.uptime)
    let rows = try await client.execute([.limitLockWait] + commit.statements, timeout: DatabaseLimits.maxTimeout)
      .rows
    guard commit.outcome(rows) == .durable else { throw .journal("another coordinator is reporting lost commits") }
  }

  /// Ends the database session that holds the lock on the journal's row, if the lease has expired or belongs to
  /// `token`.
  func evictLockHolder(token: String) async {
    _ = try? await run(.limitLockWait, .evictLockHolder(of: name, token: token))
  }
}
