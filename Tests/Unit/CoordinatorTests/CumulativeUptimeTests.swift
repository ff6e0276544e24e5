import Batch
import Clockwork
import Glibc
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// Tests the time data in a data directory: the worked time (accumulated coordinator uptime) and the history of wall
/// clock changes.
@Suite struct CumulativeUptimeTests {
  private static func names(_ path: String) throws -> [String] {
    try Directory.names(in: path).filter { $0.hasPrefix("worked") }
  }

  @Test("the latest worked time is on disk after the journal is closed")
  func closing() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await JournalEngineTests.run(.files, in: directory.path) { test in
      for time in 1...40 { test.engine.save(uptime: Int64(time)) }
    }
    #expect(JournalDirectory(path: directory.path).uptimeRecord.uptime == 40)
    #expect(try Self.names(directory.path) == ["worked"])
  }

  @Test("a coordinator that fails to start leaves the worked time unchanged")
  func failedStart() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let opening = try JournalOpening(directory.path)
    defer { opening.close() }
    opening.directory.save(uptime: 5_000_000)
    let loop = try EventLoop.start(name: "coordinator")
    defer { loop.stop() }
    try await loop.spawn { () async throws -> Void in
      let engine = try DurableEngine(directory: opening.directory, on: loop, log: .silent)
      await CoordinatorService(loop: loop, journal: Journal(engine), log: .silent, keep: .standard).close()
    }.value
    #expect(opening.directory.uptimeRecord.uptime == 5_000_000)
  }

  @Test("startup removes leftover temporary files, and no other files")
  func leftovers() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    for name in ["worked.a1B2c3", "worked.copy-of-mine", "worked.zzzzzz"] { creat("\(directory.path)/\(name)", 0o600) }
    let opening = try JournalOpening(directory.path)
    defer { opening.close() }
    _ = opening.readBatches()
    #expect(try Self.names(directory.path).sorted() == ["worked", "worked.copy-of-mine"])
  }

  @Test("a retention of a few seconds is checked at an equally short interval")
  func interval() throws {
    #expect(try Retention("3s").interval == .seconds(3))
    #expect(Retention.standard.interval == .seconds(60))
  }

  // MARK: Clocks

  private static let day: Int64 = 86_400_000

  private static func reading(_ sinceBoot: Int64, ahead: Int64, boot: String = "a") -> ClockHistory.Reading {
    ClockHistory.Reading(boot: boot, sinceBoot: sinceBoot, wallClock: 100 * day + sinceBoot + ahead)
  }

  @Test("a batch's age stays correct however often the wall clock is stepped")
  func setClocks() {
    var clock = ClockHistory()
    #expect(clock.record(Self.reading(1_000_000, ahead: 0)) == nil)
    #expect(clock.record(Self.reading(2_000_000, ahead: 40)) == nil, "within what a reading takes")
    #expect(clock.record(Self.reading(3_000_000, ahead: 10 * Self.day)) == 10 * Self.day)
    #expect(clock.record(Self.reading(4_000_000, ahead: 10 * Self.day)) == nil)
    #expect(clock.record(Self.reading(5_000_000, ahead: 0)) == -10 * Self.day)
    clock = ClockHistory(clock.text.split(separator: "\n"))
    let now = Self.reading(6_000_000, ahead: 0)
    clock.record(now)
    for (birth, ahead) in [(500_000, 0), (2_500_000, 0), (3_500_000, 10 * Self.day), (5_500_000, 0)] as [(Int64, Int64)]
    {
      let born = Self.reading(birth, ahead: ahead).wallClock
      #expect(clock.age(of: born, at: now) == now.sinceBoot - birth, "born at \(birth)")
    }
    #expect(clock.age(of: now.wallClock - 50 * Self.day, at: now) == 50 * Self.day, "older than the machine's start")
  }

  @Test("after a reboot, a batch's age is computed from the wall clock alone")
  func reboot() {
    var clock = ClockHistory()
    clock.record(Self.reading(1_000_000, ahead: 0))
    let now = Self.reading(10_000, ahead: 3 * Self.day, boot: "b")
    #expect(clock.record(now) == nil)
    #expect(clock.age(of: Self.reading(900_000, ahead: 0).wallClock, at: now) == 3 * Self.day - 890_000)
  }

  @Test("a coordinator that starts with its clock ten days ahead computes the true age of its batches")
  func wrongClock() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try JournalOpening(directory.path).close()
    let now = try #require(ClockHistory.Reading.now)
    // Write the files of a coordinator that has just stopped and whose clock was correct.
    var then = now
    then.wallClock -= 10 * Self.day
    var clock = ClockHistory()
    clock.record(then)
    Self.write(Array("7\n\(clock.text)".utf8), to: "\(directory.path)/worked")
    let manifest = BatchManifest(
      id: JournalEngineTests.batch, createdAt: Timestamp(milliseconds: then.wallClock - 1_000))
    var writer = RecordWriter()
    JournalRecord.lane(number: 1, .init(NodeConstraint(type: "echo"), priority: 0, key: nil, limit: nil)).write(
      into: &writer)
    JournalRecord.task(.init(index: 0, lane: 1, attempts: 1, isRepeatable: true, id: [], bytes: [0x7b, 0x7d]))
      .write(into: &writer)
    JournalRecord.accepted(total: 1, manifest: manifest.bytes[...]).write(into: &writer)
    let path = "\(directory.path)/batches/\(manifest.id.text)"
    mkdir(path, 0o700)
    Self.write(writer.bytes, to: "\(path)/tasks.log")
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let batch = try #require(coordinator.service.registry[manifest.id])
      let age = coordinator.loop.now - batch.createdInstant
      #expect(age >= .seconds(1) && age < .seconds(3_600), "\(age)")
    }
  }

  private static func write(_ bytes: [UInt8], to path: String) {
    let file = creat(path, 0o600)
    #expect(Glibc.write(file, bytes, bytes.count) == bytes.count)
    close(file)
  }
}
