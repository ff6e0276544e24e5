import Batch
import Clockwork
import Loop
import Postgres

@testable import Coordinator
@testable import Journals

/// The journal of one coordinator of a group, without the coordinator.
///
/// Guarded by: the loop's thread.
final class TestCandidate: @unchecked Sendable {
  let database: JournalDatabase
  let follower: JournalFollower
  let candidate: Candidate
  private let opening: JournalOpening
  private let loop: EventLoop
  private(set) var writer: FencedWriter?
  private(set) var deposedBecause: String?

  init(_ url: String, in directory: String, on loop: EventLoop) async throws {
    self.loop = loop
    database = try JournalDatabase(PostgresURL(url, environment: [:]), name: "test", on: loop)
    opening = try JournalOpening("\(directory)/cache")
    let cache = try JournalCache(opening.folder, on: loop, log: .silent)
    follower = JournalFollower(database, cache, dataDirectory: directory, log: .silent)
    candidate = Candidate(database, follower, address: directory, keyID: nil, on: loop)
    try await database.prepare()
    try await database.create(identity: "test-\(FencedWriter.makeToken())")
  }

  /// Waits for the lease, and returns an engine that writes under it.
  func win() async throws -> TestEngine {
    for _ in 0..<2_000 {
      guard case .elected(let mandate)? = try? await candidate.step() else {
        try await loop.sleep(for: .milliseconds(10))
        continue
      }
      let head = mandate.head
      let writer = try FencedWriter(database, head: head, token: mandate.token, on: loop)
      writer.onDeposed = { [weak self] in self?.deposedBecause = $0 }
      self.writer = writer
      while try await !follower.advance(to: head) {}
      let collector = try GarbageCollector(database.hosts, journal: head.id, on: loop)
      let store = PostgresStore(writer, follower.cache, collector, on: loop)
      return TestEngine(try DurableEngine(store, on: loop, log: .silent), loop)
    }
    throw Missed(text: "the lease")
  }

  /// Call it after `win`.
  func succeed() async throws -> Succession {
    guard let writer else { throw Missed(text: "the lease") }
    return try await Succession(
      .init(head: database.head(), token: writer.token, mayBeCopy: false), database, follower, opening, writer: writer,
      key: nil, on: loop, log: .silent)
  }

  func catchUp() async throws {
    let head = try await database.head()
    while try await !follower.advance(to: head) {}
    await follower.cache.settle()
  }

  /// A log's content in the cache; nil if it has no such log.
  func cached(_ log: LogID) -> [UInt8]? { opening.folder.read(log, from: 0, count: 32 << 20) }

  func count(_ rows: String) async throws -> Int? {
    try await database.run(PostgresStatement("SELECT count(*) FROM \(rows)")).first?.integer(0)
  }

  /// As if the owner had been silent for the whole lease.
  func expireLease() async throws {
    try await database.run(PostgresStatement("UPDATE ignareo_journals SET expires = now() - interval '1 s'"))
  }

  func close() async {
    await writer?.resign()
    database.close()
    await follower.cache.close()
    opening.close()
  }
}
