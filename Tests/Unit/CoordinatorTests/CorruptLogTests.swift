import Batch
import Clockwork
import Glibc
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// Tests how startup handles logs that a disk error or a crash has corrupted. Startup removes only data that was
/// certainly never acknowledged to a client.
@Suite struct CorruptLogTests {
  private static let id = UUIDv7("01980000-0000-7000-8000-000000000001")!

  /// Returns a task log with two tasks followed by the `accepted` record, and the offset of that last record.
  private static func tasks(isOpen: Bool = false) -> (bytes: [UInt8], last: Int) {
    var writer = RecordWriter()
    JournalRecord.lane(number: 1, .init(NodeConstraint(type: "echo"), priority: 0, key: nil, limit: nil)).write(
      into: &writer)
    for index in 0..<2 { task(UInt32(index)).write(into: &writer) }
    let last = writer.bytes.count
    accepted(2, isOpen: isOpen).write(into: &writer)
    return (writer.bytes, last)
  }

  private static func task(_ index: UInt32) -> JournalRecord {
    .task(.init(index: index, lane: 1, attempts: 1, isRepeatable: true, id: [], bytes: [0x7b, 0x7d]))
  }

  private static func accepted(_ total: Int, isOpen: Bool) -> JournalRecord {
    var manifest = BatchManifest(id: id, createdAt: Timestamp(milliseconds: 1))
    manifest.isOpen = isOpen
    return .accepted(total: total, manifest: manifest.bytes[...])
  }

  private static func result() -> [UInt8] {
    bytes(
      .result(
        .init(
          seq: 1, index: 0, status: .ok, node: nil, attempts: 1, durationMicroseconds: 1, itemOutcome: .used,
          line: Array("{\"seq\":1}\n".utf8)[...])))
  }

  private static func bytes(_ records: JournalRecord...) -> [UInt8] {
    var writer = RecordWriter()
    for record in records { record.write(into: &writer) }
    return writer.bytes
  }

  /// Writes `files` into the directory of a single batch or pool, opens the journal, and passes its contents to
  /// `check`.
  private static func open(
    _ files: [String: [UInt8]], under kind: String = "batches", named name: String = id.text,
    _ check: (JournalOpening.Contents, _ path: String) throws -> Void
  ) throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = "\(directory.path)/\(kind)/\(name)"
    mkdir("\(directory.path)/\(kind)", 0o700)
    mkdir(path, 0o700)
    for (name, bytes) in files { write(bytes, to: "\(path)/\(name)") }
    let opening = try JournalOpening(directory.path)
    defer { opening.close() }
    try check(opening.readBatches(), path)
  }

  private static func write(_ bytes: [UInt8], to path: String) {
    let file = fopen(path, "w")
    #expect(fwrite(bytes, 1, bytes.count, file) == bytes.count)
    fclose(file)
  }

  private static func names(_ path: String) -> [String] { ((try? Directory.names(in: path)) ?? []).sorted() }

  @Test("a batch whose only acceptance record has a flipped bit is skipped and reported, and its log is kept")
  func corruptAcceptance() throws {
    let (tasks, last) = Self.tasks()
    for offset in last..<tasks.count {
      var corrupt = tasks
      corrupt[offset] ^= 1 << UInt8(offset % 8)
      try Self.open(["tasks.log": corrupt]) { contents, path in
        #expect(contents.batches.isEmpty && contents.truncations.isEmpty && contents.unreadable.count == 1)
        #expect(contents.unreadable.first?.path == path)
        #expect(
          contents.unreadable.first?.reason.contains("starting at byte \(last)") == true, "\(contents.unreadable)")
        #expect(Self.names(path) == ["tasks.log"], "byte \(offset)")
      }
    }
  }

  @Test("a batch with a torn acceptance record is removed, unless it has results, in which case its logs are kept")
  func tornAcceptance() throws {
    let (tasks, last) = Self.tasks()
    for count in 0..<tasks.count where count <= 4 || count >= last {
      let torn = Array(tasks[..<count])
      try Self.open(["tasks.log": torn, "results.log": []]) { contents, path in
        #expect(contents.unreadable.isEmpty && contents.batches.isEmpty && access(path, F_OK) != 0, "\(count) bytes")
      }
      try Self.open(["tasks.log": torn, "results.log": Self.result()]) { contents, path in
        #expect(contents.unreadable.count == 1 && contents.batches.isEmpty)
        #expect(Self.names(path) == ["results.log", "tasks.log"])
      }
    }
  }

  @Test("a batch whose task log is missing keeps its results, which remain readable")
  func missingTasks() throws {
    try Self.open(["results.log": Self.result()]) { contents, path in
      #expect(contents.unreadable.count == 1 && contents.batches.isEmpty)
      var lines = 0
      let directory = String(path.dropLast("/batches/\(Self.id.text)".count))
      let corruption = try JournalReader.readResults(of: Self.id, in: directory, after: 0) { _ in
        lines += 1
        return true
      }
      #expect(lines == 1 && corruption == nil)
    }
  }

  @Test("leftovers of an interrupted removal are deleted, not mistaken for a batch with a missing log")
  func brokenRemoval() throws {
    let files = ["results.log": Self.result(), "tasks.log.7": [1]]
    try Self.open(files, named: "\(Self.id.text).removed") { contents, path in
      #expect(contents.unreadable.isEmpty && contents.batches.isEmpty && access(path, F_OK) != 0)
    }
    try Self.open(["tasks.log": Self.tasks().bytes, "results.log": Self.result()]) { contents, path in
      #expect(contents.batches.count == 1)
      try JournalDirectory(path: String(path.dropLast("/batches/\(Self.id.text)".count))).remove(Self.id)
      #expect(access(path, F_OK) != 0)
    }
  }

  @Test("a torn tail is truncated and reported, while a corrupt tail is kept and new records follow it")
  func tails() throws {
    let tasks = Self.tasks().bytes
    let whole = Self.result()
    try Self.open(["tasks.log": tasks, "results.log": whole + whole.dropLast()]) { contents, path in
      let cut = JournalOpening.Truncation(
        path: "\(path)/results.log", offset: whole.count, bytes: whole.count - 1, copy: nil)
      #expect(contents.truncations == [cut] && contents.batches.first?.bytes[.results] == whole.count)
    }
    var corrupt = whole
    corrupt[whole.count - 3] ^= 4
    try Self.open(["tasks.log": tasks, "results.log": whole + corrupt]) { contents, _ in
      #expect(contents.truncations.isEmpty && contents.batches.first?.bytes[.results] == 2 * whole.count)
      guard case .running(let recovery)? = contents.batches.first?.state else { Issue.record("no batch"); return }
      #expect(recovery.resultCount == 1 && recovery.corruptionReports.count == 1, "\(recovery.corruptionReports)")
    }
  }

  @Test("an open batch's last addition is truncated if its acceptance record is corrupt, and a copy is kept")
  func corruptAddition() throws {
    let first = Self.tasks(isOpen: true).bytes
    var call = Self.bytes(Self.task(2), Self.accepted(3, isOpen: true))
    call[call.count - 1] ^= 1
    try Self.open(["tasks.log": first + call]) { contents, path in
      let copy = "\(path)/tasks.log.\(first.count)"
      let cut = JournalOpening.Truncation(path: "\(path)/tasks.log", offset: first.count, bytes: call.count, copy: copy)
      #expect(contents.truncations == [cut] && contents.batches.first?.bytes[.tasks] == first.count)
      #expect(Self.names(path) == ["tasks.log", "tasks.log.\(first.count)"])
      var status = stat()
      #expect(stat(copy, &status) == 0 && status.st_size == call.count)
      guard case .running(let recovery)? = contents.batches.first?.state else { Issue.record("no batch"); return }
      #expect(recovery.table.count == 2 && !recovery.corruptionReports.isEmpty)
    }
  }

  @Test("an ended batch whose task log is missing is still served, and reports the missing log")
  func endedWithoutTasks() throws {
    let manifest = BatchManifest(id: Self.id, createdAt: Timestamp(milliseconds: 1))
    let outcome = BatchOutcome(
      progress: BatchProgress(), finishedAt: Timestamp(milliseconds: 2), resultCount: 1, nodeCounts: [:],
      durations: Histogram())
    let ended = EndedBatch.record(manifest, outcome)
    try Self.open(["ended": ended, "results.log": Self.result()]) { contents, _ in
      guard case .ended(let kept)? = contents.batches.first?.state, case let outcome = kept.outcome else {
        Issue.record("no batch"); return
      }
      #expect(outcome.corruptionReport == "tasks.log is missing")
    }
  }

  @Test("a pool whose items are unreadable keeps its log of item uses")
  func corruptPool() throws {
    let manifest = PoolManifest(id: Self.id, name: "p", createdAt: Timestamp(milliseconds: 1), use: .once)
    let uses = Self.bytes(.itemsSettled([ItemSettlement(ItemUse(item: 0, use: 1), .used)]))
    var items = Self.bytes(.pool(manifest.bytes[...]))
    for files in [["uses.log": uses], ["items.log": [], "uses.log": uses]] {
      try Self.open(files, under: "pools") { contents, path in
        #expect(contents.pools.isEmpty && contents.unreadable.map(\.kind) == [.pool])
        #expect(Self.names(path) == files.keys.sorted())
      }
    }
    items[items.count - 1] ^= 1
    try Self.open(["items.log": items, "uses.log": []], under: "pools") { contents, path in
      #expect(contents.pools.isEmpty && contents.unreadable.map(\.kind) == [.pool])
      #expect(Self.names(path) == ["items.log", "uses.log"])
    }
    try Self.open(["items.log": Array(items.prefix(20))], under: "pools") { contents, path in
      #expect(contents.unreadable.isEmpty && access(path, F_OK) != 0, "nobody was told of it")
    }
  }

  @Test("initialization is repeated if a crash interrupted the first start before it wrote the format version")
  func emptyFormat() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    Self.write([], to: "\(directory.path)/format")
    try JournalOpening(directory.path).close()
    try JournalOpening(directory.path).close()
    #expect(Self.names(directory.path) == ["batches", "format", "lock"])
  }
}
