import Batch
import Clockwork
import Glibc
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// Tests the behavior that every journal engine must have, and the additional behavior of the file engine.
@Suite struct JournalEngineTests {
  enum Kind: CaseIterable, Sendable { case memory, files }

  static let batch = EngineRule.batch
  static let log = EngineRule.log

  /// Runs a test body on the event loop of a new engine.
  static func run(_ kind: Kind, _ body: @escaping @Sendable (TestEngine) async throws -> Void) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await run(kind, in: directory.path, body)
  }

  static func run(
    _ kind: Kind, in path: String, _ body: @escaping @Sendable (TestEngine) async throws -> Void
  ) async throws {
    let loop = try EventLoop.start(name: "journal")
    defer { loop.stop() }
    try await loop.spawn { () async throws -> Void in
      let opening = kind == .files ? try JournalOpening(path) : nil
      let engine: any JournalEngine =
        try opening.map { try DurableEngine(directory: $0.directory, on: loop, log: .silent) } ?? MemoryEngine(on: loop)
      let test = TestEngine(engine, loop)
      try await body(test)
      await test.close()
      opening?.close()
    }.value
  }

  @Test("appended bytes can be read from any offset, durable or not", arguments: Kind.allCases)
  func reads(kind: Kind) async throws { try await Self.run(kind, EngineRule.reads.check) }

  @Test("truncated bytes are gone, and the next append takes their offset", arguments: Kind.allCases)
  func cuts(kind: Kind) async throws { try await Self.run(kind, EngineRule.truncation.check) }

  @Test("a dropped batch holds no data and leaves no caller waiting", arguments: Kind.allCases)
  func drops(kind: Kind) async throws { try await Self.run(kind, EngineRule.drops.check) }

  @Test("callers that wait for one log are notified in order", arguments: Kind.allCases)
  func order(kind: Kind) async throws { try await Self.run(kind, EngineRule.order.check) }

  @Test("a small record does not wait for another log's whole backlog to be written", arguments: Kind.allCases)
  func smallRecordDuringLargeWrite(kind: Kind) async throws {
    try await Self.run(kind, EngineRule.smallWriteDuringLarge.check)
  }

  @Test("large reads are processed off the event loop, and reads complete in order", arguments: Kind.allCases)
  func looks(kind: Kind) async throws { try await Self.run(kind, EngineRule.readTransforms.check) }

  // MARK: Files

  @Test("many logs become durable in one group commit, and the next process can read them")
  func group() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let ids = (0..<20).map { UUIDv7("0197a000-0000-7000-8000-0000000000\(10 + $0)")! }
    try await Self.run(.files, in: directory.path) { engine in
      let completions = Notifications()
      for (number, id) in ids.enumerated() {
        let log = LogID(id, .tasks)
        engine.engine.create(log)
        engine.engine.append(Array(repeating: UInt8(number), count: 100 + number), to: log)
        engine.engine.makeDurable(log) { completions.count += 1 }
      }
      #expect(completions.count == 0)
      await engine.makeDurable(LogID(ids[19], .tasks))
      #expect(completions.count == 20)
    }
    for (number, id) in ids.enumerated() {
      let read = JournalDirectory(path: directory.path).read(LogID(id, .tasks), from: 0, count: 1_000)
      #expect(read == Array(repeating: UInt8(number), count: 100 + number))
    }
  }

  @Test("pending writes complete once a failing disk recovers")
  func diskRecovery() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await Self.run(.files, in: directory.path) { engine in
      engine.engine.create(Self.log)
      engine.engine.append([1, 2, 3], to: Self.log)
      await engine.makeDurable(Self.log)
      let changes = Notifications()
      engine.engine.onFailureChanged = { changes.count += 1 }
      // Moving the directory away makes every write fail.
      #expect(rename("\(directory.path)/batches", "\(directory.path)/away") == 0)
      engine.engine.append([4], to: Self.log)
      let completions = Notifications()
      engine.engine.makeDurable(Self.log) { completions.count += 1 }
      try await engine.until { engine.engine.failure != nil }
      #expect(completions.count == 0 && engine.engine.failure?.text.contains("no such file") == true)
      #expect(await engine.read(Self.log, from: 3, count: 1) == [4])
      #expect(rename("\(directory.path)/away", "\(directory.path)/batches") == 0)
      try await engine.until { completions.count == 1 }
      #expect(engine.engine.failure == nil && changes.count == 2)
    }
    #expect(JournalDirectory(path: directory.path).read(Self.log, from: 0, count: 10) == [1, 2, 3, 4])
  }

  @Test("a failing disk is probed again even after all the failed writes have been dropped")
  func diskRecoveryWithoutPendingWrites() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await Self.run(.files, in: directory.path) { engine in
      #expect(rename("\(directory.path)/batches", "\(directory.path)/away") == 0)
      engine.engine.create(Self.log)
      engine.engine.append([1], to: Self.log)
      engine.engine.makeDurable(Self.log) {}
      try await engine.until { engine.engine.failure != nil }
      // Drops the log, as happens when a submission is rejected for lack of disk space.
      let dropped = Notifications()
      engine.engine.drop(Self.log.owner) { dropped.count += 1 }
      try await engine.until { dropped.count == 1 }
      #expect(engine.engine.failure != nil, "the next batch would be refused too")
      #expect(rename("\(directory.path)/away", "\(directory.path)/batches") == 0)
      try await engine.until { engine.engine.failure == nil }
    }
  }

  @Test("a second coordinator cannot open the same directory, and its error names the first one's process")
  func lock() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let first = try JournalOpening("\(directory.path)/a/b")
    let refusal = #expect(throws: JournalOpening.Refusal.self) { try JournalOpening("\(directory.path)/a/b") }
    #expect(refusal?.text.contains("process \(getpid())") == true, "\(refusal?.text ?? "")")
    first.close()
    try JournalOpening("\(directory.path)/a/b").close()
  }

  @Test("a directory of format 1 is raised to format 2, but only when it is opened for writing")
  func raisedFormat() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = "\(directory.path)/format"
    try AtomicFile.write(Array("ignareo journal 1\n".utf8), to: path)
    try JournalOpening(locking: directory.path).close()
    #expect(File.text(at: path) == "ignareo journal 1\n")
    try JournalOpening(directory.path).close()
    #expect(File.text(at: path) == "ignareo journal 2\n")
  }

  @Test("a directory with another format version is rejected and left unchanged")
  func version() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try JournalOpening(directory.path).close()
    let file = fopen("\(directory.path)/format", "w")
    fputs("ignareo journal 99\n", file)
    fclose(file)
    let refusal = #expect(throws: JournalOpening.Refusal.self) { try JournalOpening(directory.path) }
    #expect(refusal?.text.contains("journal 99") == true)
  }
}
