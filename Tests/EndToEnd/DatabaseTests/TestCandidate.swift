import Batch
import Clockwork
import Loop
import Postgres

@testable import Coordinator
@testable import Journals

/// One coordinator's connection to a shared PostgreSQL journal, without the rest of the coordinator.
///
/// Candidates compete for a lease in the database. The winner owns the journal and writes to it. The others replay its
/// commits into their cache, a local copy of the journal on files.
///
/// Guarded by: the loop's thread.
final class TestCandidate: @unchecked Sendable {
  let database: JournalDatabase
  let follower: JournalFollower
  let candidate: Candidate
  private let opening: JournalOpening
  private let loop: EventLoop
  private(set) var writer: FencedWriter?
  /// The reason that this candidate lost ownership of the journal, or nil if it has not.
  private(set) var deposedReason: String?

  init(_ url: String, in directory: String, on loop: EventLoop) async throws {
    self.loop = loop
    database = try JournalDatabase(PostgresURL(url, environment: [:]), name: "test", on: loop)
    opening = try JournalOpening("\(directory)/cache")
    let cache = try JournalCache(opening.directory, on: loop, log: .silent)
    follower = JournalFollower(database, cache, dataDirectory: directory, log: .silent)
    candidate = Candidate(database, follower, address: directory, keyID: nil, on: loop)
    try await database.prepare()
    try await database.create(identity: "test-\(FencedWriter.makeToken())")
  }

  /// Waits until this candidate wins the lease, and returns a storage engine that writes as the journal's owner.
  func win() async throws -> TestEngine {
    for _ in 0..<2_000 {
      guard case .elected(let mandate)? = try? await candidate.step() else {
        try await loop.sleep(for: .milliseconds(10))
        continue
      }
      let head = mandate.head
      let writer = try FencedWriter(database, head: head, token: mandate.token, on: loop)
      writer.onDeposed = { [weak self] in self?.deposedReason = $0 }
      self.writer = writer
      while try await !follower.advance(to: head) {}
      let collector = try GarbageCollector(database.hosts, journal: head.id, on: loop)
      let store = PostgresStore(writer, follower.cache, collector, on: loop)
      return TestEngine(try DurableEngine(store, on: loop, log: .silent), loop)
    }
    throw ConditionTimeout(text: "the lease")
  }

  /// Loads the state that a newly elected coordinator needs to take over the journal. Call this after `win`.
  func takeOver() async throws -> Succession {
    guard let writer else { throw ConditionTimeout(text: "the lease") }
    return try await Succession(
      .init(head: database.head(), token: writer.token, mayBeCopy: false), database, follower, opening, writer: writer,
      key: nil, on: loop, log: .silent)
  }

  /// Replays all of the database's commits into the cache.
  func catchUp() async throws {
    let head = try await database.head()
    while try await !follower.advance(to: head) {}
    await follower.cache.flush()
  }

  /// A log's content in the cache, or nil if the cache has no such log.
  func cached(_ log: LogID) -> [UInt8]? { opening.directory.read(log, from: 0, count: 32 << 20) }

  /// Counts rows. `rows` is a table name, optionally followed by a WHERE clause.
  func count(_ rows: String) async throws -> Int? {
    try await database.run(PostgresStatement("SELECT count(*) FROM \(rows)")).first?.integer(0)
  }

  /// Expires the lease, as if its owner had stopped renewing it.
  func expireLease() async throws {
    try await database.run(PostgresStatement("UPDATE ignareo_journals SET lease_expires = now() - interval '1 s'"))
  }

  func close() async {
    await writer?.resign()
    database.close()
    await follower.cache.close()
    opening.close()
  }
}
