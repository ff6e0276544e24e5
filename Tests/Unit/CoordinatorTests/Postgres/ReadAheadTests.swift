import Batch
import Clockwork
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite struct ReadAheadTests {
  private static let id = UUIDv7("0197a000-0000-7000-8000-000000000001")!

  private static func write(_ records: [JournalRecord], to kind: LogID.Kind, at offset: Int) -> JournalChange {
    var writer = RecordWriter()
    for record in records { record.write(into: &writer) }
    return .write(JournalWrite(log: LogID(id, kind), offset: offset, parts: [writer.bytes[...]]))
  }

  private static func submission(of count: UInt32) -> JournalChange {
    let manifest = BatchManifest(
      id: id, name: nil, createdAt: WallClock.now, hasIDs: false, idempotencyKey: nil, digest: nil, callbackURL: nil)
    let lane = JournalRecord.lane(number: 1, .init(NodeConstraint(type: "order"), priority: 0, key: nil, limit: nil))
    let bytes = [UInt8](repeating: 0x20, count: 1_000)[...]
    let tasks = (0..<count).map {
      JournalRecord.task(.init(index: $0, lane: 1, attempts: 1, isRepeatable: false, id: [], bytes: bytes))
    }
    return write([lane] + tasks + [.accepted(total: Int(count), manifest: manifest.bytes[...])], to: .tasks, at: 0)
  }

  private static func sent(_ indexes: [UInt32], at offset: Int = 0) -> JournalChange {
    write([.sent(shard: id, node: "n", indexes: indexes)], to: .results, at: offset)
  }

  /// Simulates a standby that scans its local cache of the journal while `changes` arrive, and then takes over.
  ///
  /// - Parameters:
  ///   - early: changes that are in the cache before the standby starts scanning.
  ///   - late: changes that are applied after the scans have finished.
  /// - Returns: how many tasks were read ahead, and the indexes of the tasks that the takeover finds to be sent.
  private static func follow(
    early: [JournalChange] = [], _ changes: [JournalChange], late: [JournalChange] = []
  ) async throws -> (ahead: Int?, sent: [UInt32]?) {
    let directory = TemporaryDirectory()
    let loop = try EventLoop.start(name: "standby")
    defer { directory.remove() }
    defer { loop.stop() }
    return try await loop.spawn {
      let opening = try JournalOpening(directory.path)
      defer { opening.close() }
      let cache = CacheDirectory(journalDirectory: opening.directory)
      try cache.apply(early)
      let readAhead = try await ReadAhead(opening.directory, on: loop)
      for change in changes {
        try cache.apply([change])
        readAhead.didApply([change])
      }
      let scans = await readAhead.finish(on: loop)
      try cache.apply(late)
      guard case .running(let recovery)? = opening.readBatches(continuing: scans).batches.first?.state else {
        return (scans[id]?.recovery.table.count, nil)
      }
      return (scans[id]?.recovery.table.count, recovery.sent.keys.sorted())
    }.value
  }

  @Test("a takeover resumes from the standby's read position, also in a log that takes several reads")
  func continues() async throws {
    let first = Self.sent([1, 8_999])
    let late = Self.sent([7], at: try #require(first.write).byteCount)
    #expect(try await Self.follow([Self.submission(of: 9_000), first], late: [late]) == (9_000, [1, 7, 8_999]))
    #expect(try await Self.follow(early: [Self.submission(of: 9), Self.sent([2])], []) == (9, [2]))
  }

  @Test("records that were read ahead are discarded when their log is rewritten or dropped")
  func rewritten() async throws {
    let early = [Self.submission(of: 9), Self.sent([2])]
    #expect(try await Self.follow(early: early, [Self.sent([3])]) == (9, [3]))
    #expect(try await Self.follow(early: early, [.drop(Self.id, leavesTombstone: false)]) == (nil, nil))
  }

  @Test("a batch whose results were read before their tasks is read again at the takeover")
  func early() async throws {
    let changes = [Self.submission(of: 2), Self.sent([5])]
    #expect(try await Self.follow(changes, late: [Self.submission(of: 9)]) == (nil, [5]))
  }
}
