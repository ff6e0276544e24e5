import Batch
import Clockwork
import Loop
import Net
import Postgres
import Testing

@testable import Coordinator
@testable import Journals

/// Tests the guarantees of the PostgreSQL journal against a real server.
///
/// Several coordinators share the journal. The owner holds a lease in the database and writes through an engine (the
/// journal's storage layer). The others are standbys, which replay the owner's commits into a cache (a local copy on
/// files).
@Suite struct PostgresJournalTests {
  typealias TestBody =
    @Sendable (_ make: (String) async throws -> TestCandidate, _ loop: EventLoop) async throws -> Void

  static let log = EngineRule.log

  /// Runs a test against a PostgreSQL server. The test's `make` argument opens the journal for one coordinator, given
  /// the name of that coordinator's data directory.
  static func run(on server: PostgresServer? = nil, _ body: @escaping TestBody) async throws {
    let server = try server ?? PostgresServer()
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let loop = try EventLoop.start(name: "journal")
    defer { loop.stop() }
    try await loop.spawn { () async throws -> Void in
      try await body({ try await TestCandidate(server.url, in: "\(directory.path)/\($0)", on: loop) }, loop)
    }.value
    withExtendedLifetime(server) {}
  }

  @Test("the PostgreSQL engine follows the rules for all engines", arguments: EngineRule.allCases)
  func rules(_ rule: EngineRule) async throws {
    try await Self.run { make, _ in
      let member = try await make("data")
      let engine = try await member.win()
      try await rule.check(engine)
      await engine.close()
      await member.close()
    }
  }

  @Test("a standby replays every write, truncation and drop, whether it followed from the start or starts empty")
  func replay() async throws {
    try await Self.run { make, loop in
      let active = try await make("active")
      let warm = try await make("warm")
      let engine = try await active.win()
      var random = SplitMix64(seed: 1)
      var expected: [LogID: [UInt8]] = [:]
      var dropped: [LogID] = []
      for round in 0..<150 {
        if expected.count < 5 {
          let id = UUIDv7(at: Timestamp(milliseconds: Int64(round)), using: &random)
          let log = LogID(id, round % 2 == 0 ? .results : .items)
          engine.engine.create(log)
          expected[log] = []
        }
        let log = expected.keys.sorted { $0.owner < $1.owner }.randomElement(using: &random)!
        switch Int.random(in: 0..<12, using: &random) {
        case 0:
          engine.engine.drop(log.owner) {}
          expected[log] = nil
          dropped.append(log)
        case 1, 2:
          let size = Int.random(in: 0...expected[log]!.count, using: &random)
          engine.engine.truncate(log, at: size) {}
          expected[log]!.removeSubrange(size...)
        case 3: try await warm.catchUp()
        case let choice:
          let bytes = [UInt8](repeating: UInt8(round), count: choice == 4 ? 2_500_000 : round + 1)
          engine.engine.append(bytes, to: log)
          expected[log]! += bytes
          if choice % 2 == 0 { await engine.makeDurable(log) }
        }
      }
      for log in expected.keys { await engine.makeDurable(log) }
      await engine.close()
      let cold = try await make("cold")
      for standby in [active, warm, cold] {
        try await standby.catchUp()
        for (log, bytes) in expected {
          // Compare outside `#expect`, which would print megabytes on failure.
          let isEqual = (standby.cached(log) ?? []) == bytes
          #expect(isEqual)
        }
        for log in dropped { #expect(standby.cached(log) == nil) }
        await standby.close()
      }
      #expect(dropped.count > 3)
    }
  }

  @Test("after a takeover under load, the new owner has every acknowledged byte and the old one writes no more")
  func fence() async throws {
    try await Self.run { make, loop in
      for round in 0..<10 {
        let old = try await make("a\(round)")
        let new = try await make("b\(round)")
        let log = LogID(UUIDv7(at: Timestamp(milliseconds: Int64(round)), random: 1, 1), .results)
        let engine = try await old.win()
        let acknowledged = Notifications()
        engine.engine.create(log)
        func write() {
          engine.engine.append([UInt8(truncatingIfNeeded: acknowledged.count)], to: log)
          engine.engine.makeDurable(log) {
            acknowledged.count += 1
            write()
          }
        }
        write()
        try await engine.until { acknowledged.count > round }
        // The owner's commits keep renewing the lease, so the test expires it by force instead of waiting.
        try await new.database.run(
          PostgresStatement(
            "UPDATE ignareo_journals SET token = 'usurper', lease_expires = '-infinity', address = 'new'"))
        let successor = try await new.win()
        try await engine.until { old.deposedReason != nil }
        #expect(old.deposedReason?.contains("has taken over") == true && engine.engine.failure != nil)
        await engine.close()
        try await new.catchUp()
        let stored = new.cached(log) ?? []
        #expect((acknowledged.count...acknowledged.count + 1).contains(stored.count))
        #expect(stored == (0..<stored.count).map { UInt8(truncatingIfNeeded: $0) })
        await successor.close()
        for member in [old, new] { await member.close() }
      }
    }
  }

  @Test("an election among many candidates has exactly one winner")
  func election() async throws {
    try await Self.run { make, loop in
      var members: [TestCandidate] = []
      for number in 0..<6 { members.append(try await make("\(number)")) }
      for _ in 0..<10 {
        let steps = members.map { member in
          loop.spawn { () async throws -> Bool in
            if case .elected = try await member.candidate.step() { true } else { false }
          }
        }
        var winners = 0
        for step in steps where try await step.value { winners += 1 }
        #expect(winners == 1)
        try await members[0].expireLease()
      }
      for member in members { await member.close() }
    }
  }

  @Test("a resent commit takes effect only once, and an out-of-order commit is rejected")
  func repetition() async throws {
    try await Self.run { make, loop in
      let member = try await make("a")
      let head = try await member.database.claim(token: "t", address: "a", keyID: nil)
      let client = try PostgresClient(member.database.url, on: loop)
      let commits = (0..<3).map { number in
        let write = JournalWrite(log: Self.log, offset: number, parts: [[UInt8(number)]])
        return FencedCommit(
          journal: head.id, token: "t", previous: number, seq: number + 1, operations: [.change(.write(write))],
          uptime: 0)
      }
      for (number, isDurable) in [(0, true), (0, true), (2, false), (1, true), (0, false), (2, true), (2, true)] {
        let result = try await client.execute(commits[number].statements, timeout: .seconds(10))
        #expect((commits[number].outcome(result.rows) == .durable) == isDurable)
      }
      try await member.catchUp()
      #expect(member.cached(Self.log) == [0, 1, 2])
      #expect(try await member.count("ignareo_changes") == 3)
      client.close()
      await member.close()
    }
  }

  @Test("while the database is down nothing is acknowledged, and afterwards nothing is missing")
  func outage() async throws {
    let server = try PostgresServer()
    try await Self.run(on: server) { make, loop in
      let active = try await make("a")
      let engine = try await active.win()
      let completions = Notifications()
      engine.engine.create(Self.log)
      engine.engine.append([1], to: Self.log)
      await engine.makeDurable(Self.log)
      try server.stop(crash: true)
      engine.engine.append([2], to: Self.log)
      engine.engine.makeDurable(Self.log) { completions.count += 1 }
      try await engine.until { engine.engine.failure != nil }
      #expect(completions.count == 0)
      try server.start()
      try await engine.until { completions.count == 1 && engine.engine.failure == nil }
      let standby = try await make("b")
      try await standby.catchUp()
      #expect(standby.cached(Self.log) == [1, 2])
      await engine.close()
      for member in [active, standby] { await member.close() }
    }
  }

  @Test("a full database rejects writes and reports why, but still accepts a drop that frees space")
  func full() async throws {
    let server = try PostgresServer()
    try await Self.run(on: server) { make, loop in
      let active = try await make("a")
      let engine = try await active.win()
      let completions = Notifications()
      let other = LogID(UUIDv7(at: Timestamp(milliseconds: 1), random: 1, 1), .results)
      for log in [Self.log, other] { engine.engine.create(log) }
      engine.engine.append([UInt8](repeating: 1, count: 3 << 20), to: other)
      await engine.makeDurable(other)
      try server.sql(
        """
        CREATE FUNCTION quota() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN
          IF length(NEW.bytes) > 0 AND (SELECT sum(length(bytes)) FROM ignareo_changes) > 1000
          THEN RAISE disk_full; END IF; RETURN NEW; END';
        CREATE TRIGGER quota BEFORE INSERT ON ignareo_changes FOR EACH ROW EXECUTE FUNCTION quota()
        """)
      engine.engine.append([2], to: Self.log)
      engine.engine.makeDurable(Self.log) { completions.count += 1 }
      try await engine.until { engine.engine.failure != nil }
      #expect(completions.count == 0 && engine.engine.failure?.text.contains("the database is full") == true)
      engine.engine.drop(other.owner) {}
      try await engine.until { completions.count == 1 && engine.engine.failure == nil }
      #expect(try await active.count("ignareo_changes WHERE length(bytes) > 0") == 1)
      await engine.close()
      await active.close()
    }
  }

  @Test("a database too full to record a drop empties its reserve table to free space, and later refills it")
  func reserve() async throws {
    let server = try PostgresServer()
    try await Self.run(on: server) { make, _ in
      let active = try await make("a")
      let engine = try await active.win()
      let completions = Notifications()
      engine.engine.create(Self.log)
      engine.engine.append([1], to: Self.log)
      await engine.makeDurable(Self.log)
      try server.sql(
        """
        CREATE FUNCTION quota() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
          IF pg_relation_size('ignareo_reserve') > 0 THEN RAISE disk_full; END IF; RETURN NEW; END$$;
        CREATE TRIGGER quota BEFORE INSERT ON ignareo_changes FOR EACH ROW EXECUTE FUNCTION quota()
        """)
      engine.engine.drop(Self.log.owner) { completions.count += 1 }
      try await engine.until { completions.count == 1 }
      await engine.close()
      #expect(try await active.count("ignareo_reserve") ?? 0 > 0)
      await active.close()
    }
  }

  @Test("a cache with commits that the database has lost is archived and rebuilt")
  func divergence() async throws {
    try await Self.run { make, loop in
      let active = try await make("a")
      let engine = try await active.win()
      engine.engine.create(Self.log)
      for byte: UInt8 in [1, 2] {
        engine.engine.append([byte], to: Self.log)
        await engine.makeDurable(Self.log)
      }
      try await active.database.run(
        PostgresStatement("DELETE FROM ignareo_changes WHERE seq = 2"),
        PostgresStatement("UPDATE ignareo_journals SET seq = 1"))
      try await engine.until { active.deposedReason != nil }
      #expect(active.deposedReason?.contains("has lost acknowledged") == true)
      await engine.close()
      try await active.catchUp()
      #expect(active.cached(Self.log) == [1])
      // Both the writer and the follower detected the lost commit, but it is counted only once.
      let head = try await active.database.head()
      #expect(head.lossCount == 1 && head.hasUnhandledLoss)
      let data = String(active.follower.cache.journalDirectory.path.dropLast("/cache".count))
      let archive = try #require(try Directory.names(in: data).first { $0.hasPrefix("diverged-") })
      #expect(JournalDirectory(path: "\(data)/\(archive)").read(Self.log, from: 0, count: 9) == [1, 2])
      await active.close()
    }
  }

  @Test("database warnings on every write do not stop the journal")
  func warnings() async throws {
    let server = try PostgresServer()
    try await Self.run(on: server) { make, loop in
      let active = try await make("a")
      let engine = try await active.win()
      try server.sql(
        """
        CREATE FUNCTION nag() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE WARNING $$vacuum$$; RETURN NEW; END';
        CREATE TRIGGER nag BEFORE UPDATE ON ignareo_journals FOR EACH ROW EXECUTE FUNCTION nag()
        """)
      let completions = Notifications()
      engine.engine.create(Self.log)
      engine.engine.append([1], to: Self.log)
      engine.engine.makeDurable(Self.log) { completions.count += 1 }
      try await engine.until { completions.count == 1 }
      #expect(try await active.count("ignareo_changes") == 1)
      await engine.close()
      await active.close()
    }
  }

  @Test("a truncated or extended cache is rebuilt without truncating the database", arguments: [0, 2, 9])
  func tamperedCache(length: Int) async throws {
    try await Self.run { make, loop in
      let old = try await make("a")
      let standby = try await make("b")
      let engine = try await old.win()
      let log = LogID(Self.log.owner, .tasks)
      var record = RecordWriter()
      let manifest = BatchManifest(
        id: log.owner, name: nil, createdAt: WallClock.now, hasIDs: false, idempotencyKey: nil, digest: nil,
        callbackURL: nil)
      JournalRecord.accepted(total: 0, manifest: manifest.bytes[...]).write(into: &record)
      engine.engine.create(log)
      engine.engine.append(record.bytes, to: log)
      await engine.makeDurable(log)
      await engine.close()
      await old.close()
      try await standby.catchUp()
      await standby.close()
      let restarted = try await make("b")
      try restarted.follower.cache.journalDirectory.truncate(log, at: length == 9 ? record.bytes.count + 9 : length)
      let successor = try await restarted.win()
      let succession = try await restarted.takeOver()
      #expect(succession.contents.batches.map(\.id) == [log.owner] && restarted.cached(log) == record.bytes)
      #expect(succession.term.isRestored == (length == 9))
      #expect(try await restarted.count("ignareo_changes") == 1)
      await successor.close()
      await restarted.close()
    }
  }

  @Test("a newer schema version is rejected, both at startup and in an election")
  func newerSchema() async throws {
    try await Self.run { make, loop in
      let member = try await make("a")
      try await member.database.run(PostgresStatement("INSERT INTO ignareo_schema VALUES (99)"))
      await #expect(throws: PostgresError.newerSchema(99)) { try await member.database.prepare() }
      await #expect(throws: PostgresError.newerSchema(99)) { _ = try await member.candidate.step() }
      #expect(try await member.database.head().token == nil)
      await member.close()
    }
  }
}
