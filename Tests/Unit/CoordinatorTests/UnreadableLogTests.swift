import Batch
import Clockwork
import Glibc
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// Tests that data is not treated as lost while a journal log is temporarily unreadable.
@Suite(.timeLimit(.minutes(2))) struct UnreadableLogTests {
  /// Replaces a log with a directory. Opening the directory succeeds, but reading it fails (EISDIR), which simulates a
  /// disk error.
  private static func block(_ log: String) {
    #expect(rename(log, log + ".away") == 0 && mkdir(log, 0o700) == 0)
  }

  private static func unblock(_ log: String) { #expect(rmdir(log) == 0 && rename(log + ".away", log) == 0) }

  private static let key: HTTPHeaders = ["Idempotency-Key": "k"]

  /// Runs a batch of two tasks with IDs to its end, and returns its URL path. The second task is added by a request
  /// with an idempotency key.
  private static func ended(_ coordinator: TestCoordinator) async throws -> String {
    try coordinator.node("n1")
    let path = try await coordinator.submit(#"[{"id":"a","task":"echo"}]"#, query: "?open=true")
    let added = try await coordinator.send(
      "POST", "\(path)/tasks", body: #"[{"id":"b","task":"echo"}]"#, headers: key)
    #expect(added.status == 202, "\(added.text)")
    #expect(try await coordinator.send("POST", "\(path)/close").status == 200)
    _ = try await coordinator.done(path)
    return path
  }

  @Test("pool items that are temporarily unreadable are not lost, nor are the items of the batch's other pool")
  func items() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try await PoolTests.addItems(coordinator, "p", (0..<50).map(String.init))
      try await PoolTests.addItems(coordinator, "q", (0..<50).map(String.init))
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1")
      let pool = try #require(coordinator.service.pools["p"])
      let log = "\(directory.path)/pools/\(pool.id.text)/items.log"
      Self.block(log)
      let path = try await PoolTests.take(coordinator, ["p", "q"], args: #"["{{p}}","{{q}}"]"#)
      // Long enough for more than three failed reads.
      try await coordinator.loop.sleep(for: .milliseconds(2_200))
      #expect(try await coordinator.get(path).json["total"]?.int == 0)
      Self.unblock(log)
      let document = try await coordinator.wait(for: path) { $0["ok"]?.int == 50 }
      #expect(document["error"]?.int == 0, "\(document)")
    }
  }

  @Test("a result includes its task's ID even if the task log was temporarily unreadable")
  func names() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try await coordinator.submit(#"[{"id":"a","task":"echo"}]"#)
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let begun = StartedShard()
      try coordinator.node("n1") { shard in
        shard.begin()
        begun.shard = shard
      }
      try await coordinator.until { begun.shard != nil }
      let log = "\(directory.path)\(path)/tasks.log"
      Self.block(log)
      // With the id in the cache, the log would not be read.
      coordinator.service.keeper.ids.forget(try #require(UUIDv7(String(path.dropFirst("/batches/".count)))))
      for task in begun.shard?.tasks ?? [] { begun.shard?.complete(task) }
      begun.shard?.end()
      try await coordinator.loop.sleep(for: .milliseconds(200))
      #expect(try await coordinator.get("\(path)/results").lines.isEmpty)
      Self.unblock(log)
      _ = try await coordinator.done(path)
      #expect(try await coordinator.get("\(path)/results").lines.first?["id"]?.string == "a")
    }
  }

  @Test("an unreadable log is never reported as empty, and is returned in full once it is readable")
  func readers() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { try await Self.ended($0) }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      func add() async throws -> TestCoordinator.Response {
        try await coordinator.send("POST", "\(path)/tasks", body: #"[{"id":"b","task":"echo"}]"#, headers: Self.key)
      }
      // Load the batch first. The dashboard loads batches in the background, and could find a log missing while `block`
      // is replacing it.
      #expect(try await coordinator.get(path).status == 200)
      for log in ["tasks", "results"].map({ "\(directory.path)\(path)/\($0).log" }) {
        for batch in coordinator.service.registry.all { batch.journal.forgetIndex() }
        Self.block(log)
        for page in ["\(path)/tasks/0", "\(path)/summary"] {
          let response = try await coordinator.get(page)
          #expect(response.status == 503 && response.headers["Retry-After"] != nil, "\(log) \(page): \(response.text)")
        }
        if log.hasSuffix("tasks.log") { #expect(try await add().status == 503) }
        let loop = coordinator.loop
        let reading = loop.spawn { try await coordinator.get("\(path)/results?order=index").lines }
        try await loop.sleep(for: .milliseconds(50))
        Self.unblock(log)
        let lines = try await reading.value
        #expect(lines.compactMap { $0["id"]?.string } == ["a", "b"], "\(lines)")
      }
      for batch in coordinator.service.registry.all { batch.journal.forgetIndex() }
      let task = try await coordinator.get("\(path)/tasks/1")
      #expect(task.status == 200, "\(task.text)")
      #expect(try await add().status == 200)
    }
  }

  @Test("a directory at a log's path is an error, whatever size the file system reports for it")
  func directory() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let opening = try JournalOpening(directory.path)
    defer { opening.close() }
    let log = LogID(JournalEngineTests.log.owner, .tasks)
    for path in [opening.directory.path(of: log.owner), opening.directory.path(of: log)] {
      #expect(mkdir(path, 0o700) == 0)
    }
    #expect(throws: FileError.self) { _ = try opening.directory.byteCount(of: log) }
  }

  @Test("looking up a task of an ended batch reads the log in bounded pieces, even if the index is discarded meanwhile")
  func bounded() async throws {
    let loop = try EventLoop.start(name: "journal")
    defer { loop.stop() }
    try await loop.spawn { () async throws in
      let counting = try CountingEngine(on: loop)
      let journal = BatchJournal(UUIDv7("01980000-0000-7000-8000-000000000001")!, counting)
      let text = #"{"task":"echo","args":"\#(String(repeating: "x", count: 10_000))"}"#
      let task = try TaskSpec(parsing: Array(text.utf8)[...])
      for _ in 0..<500 { journal.appendTask(task) }
      journal.makeTasksDurable {}
      journal.forgetIndex()
      var found: [Int] = []
      // The index is discarded while the second read is in progress.
      counting.onRead = { journal.forgetIndex() }
      for wanted in [[499], [3, 250, 498]] {
        counting.readBytes = 0
        found += await withUnsafeContinuation { continuation in
          journal.readTasks(wanted) { continuation.resume(returning: ((try? $0.get()) ?? JournalTasks()).indexes) }
        }
        #expect(counting.largestRead <= JournalLimits.scanBytes)
        #expect(counting.readBytes < 3 * counting.end(of: journal.tasks), "\(counting.readBytes)")
      }
      #expect(found == [499, 3, 250, 498])
    }.value
  }

  @Test("a read that spans disk and memory is complete, even if the buffered part is flushed meanwhile")
  func acrossMemory() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let loop = try EventLoop.start(name: "journal")
    defer { loop.stop() }
    try await loop.spawn { () async throws in
      let opening = try JournalOpening(directory.path)
      let engine = try DurableEngine(directory: opening.directory, on: loop, log: .silent)
      let test = TestEngine(engine, loop)
      let log = JournalEngineTests.log
      let pipe = LogID(JournalEngineTests.log.owner, .ended)
      engine.create(log)
      let part = Array(repeating: UInt8(7), count: 1 << 20)
      _ = engine.append(part, to: log)
      await test.makeDurable(log)
      // The FIFO has no writer, so opening it for reading blocks, which also delays all later reads.
      let path = opening.directory.path(of: pipe)
      #expect(mkfifo(path, 0o600) == 0)
      engine.adopt(pipe, bytes: 10)
      let callbacks = Notifications()
      engine.read(pipe, from: 0, count: 10) { _ in callbacks.count += 1 }
      _ = engine.append(part, to: log)
      var found: [UInt8]?
      engine.read(log, from: 0, count: 2 << 20) { found = $0 }
      await test.makeDurable(log)
      #expect(callbacks.count == 0 && found == nil)
      let writer = open(path, O_RDWR | O_CLOEXEC)
      try await test.until { callbacks.count == 1 && found != nil }
      close(writer)
      #expect(found?.count == 2 << 20)
      await test.close()
      opening.close()
    }.value
  }
}

/// Guarded by: the loop's thread.
private final class StartedShard: @unchecked Sendable {
  var shard: FakeShard?
}

/// An in-memory journal engine that counts the bytes that are read from it.
///
/// Guarded by: the loop's thread.
private final class CountingEngine: JournalEngine {
  private let memory: MemoryEngine
  var readBytes = 0
  var largestRead = 0
  var onRead: () -> Void = {}

  let isDurable = false
  var byteCount: Int { memory.byteCount }
  let failure: JournalFailure? = nil
  var onFailureChanged: () -> Void = {}
  let pendingBytes = 0
  let fetches = FetchQueue()

  init(on loop: EventLoop) throws { memory = try MemoryEngine(on: loop) }

  func create(_ log: LogID) { memory.create(log) }
  func adopt(_ log: LogID, bytes: Int) { memory.adopt(log, bytes: bytes) }
  func append(_ records: [UInt8], to log: LogID) -> Int { memory.append(records, to: log) }
  func end(of log: LogID) -> Int { memory.end(of: log) }
  func pendingBytes(of log: LogID) -> Int { 0 }
  func makeDurable(_ log: LogID, _ then: @escaping () -> Void) { then() }
  func makeDurableCumulatively(_ log: LogID, _ then: @escaping () -> Void) { then() }
  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) { memory.truncate(log, at: offset, then) }
  func close(_ then: @escaping () -> Void) { then() }
  func drop(_ batch: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
    memory.drop(batch, leavesTombstone: leavesTombstone, then)
  }
  func release(_ batch: UUIDv7) -> [LogID.Kind: Int]? { memory.release(batch) }
  func readEnded(_ batch: UUIDv7, _ then: @escaping (StoredEndedBatch?) -> Void) { memory.readEnded(batch, then) }
  func save(uptime: Int64) { memory.save(uptime: uptime) }

  func read<Found: Sendable>(
    _ log: LogID, _ ranges: [Range<Int>], transform: @escaping @Sendable (LogRanges) -> Found,
    then: @escaping (Found) -> Void
  ) {
    readBytes += ranges.reduce(0) { $0 + $1.clamped(to: 0..<memory.end(of: log)).count }
    largestRead = max(largestRead, ranges.reduce(0) { $0 + $1.count })
    memory.read(log, ranges, transform: transform) { [self] found in
      onRead()
      then(found)
    }
  }
}
