import Clockwork
import HTTP
import JSON
import Loop
import Testing

@testable import Batch
@testable import Coordinator
@testable import Journals

/// States that a running coordinator reaches only after days, or in a crash at one instant.
@Suite("Queues that an earlier coordinator left", .timeLimit(.minutes(2))) struct QueueRestartTests {
  private static let task = #"[{"task":"echo"}]"#

  /// Writes open segments with so many tasks each, which were created two days ago.
  private func store(_ taskCounts: [Int], in path: String, firstResults: [JournalRecord] = []) throws -> [String] {
    let opening = try JournalOpening(path)
    defer { opening.close() }
    let created = Timestamp(milliseconds: WallClock.now.milliseconds - 2 * 86_400_000)
    let ids = taskCounts.indices.map { UUIDv7(at: created, random: 0, UInt64($0) << 2) }
    for (number, count) in zip(1..., taskCounts) {
      var manifest = BatchManifest(id: ids[number - 1], name: "q", createdAt: created)
      (manifest.isOpen, manifest.queue) = (true, QueueMembership(queue: ids[0], name: "q", holds: false, options: ""))
      manifest.queue?.number = number
      var (tasks, results) = (TaskLog(manifest.id), RecordWriter())
      for _ in 0..<count { _ = tasks.append(try TaskSpec(parsing: Array(#"{"task":"echo"}"#.utf8)[...])) }
      for record in number == 1 ? firstResults : [] { record.write(into: &results) }
      let accepted = tasks.accept(manifest)
      let logs = [LogID.Kind.tasks: try #require(accepted).bytes, .results: results.bytes]
      let writes = logs.map { JournalWrite(log: LogID(manifest.id, $0.key), offset: 0, parts: [$0.value[...]]) }
      #expect(opening.folder.write(writes) == [nil, nil])
    }
    return ids.map(\.text)
  }

  @Test("a day-old segment rotates, but not beyond 100 unfinished ones")
  func unfinishedSegments() async throws {
    let folder = TemporaryFolder()
    defer { folder.remove() }
    let ids = try store(Array(repeating: 1, count: 100), in: folder.path)
    try await TestCoordinator.run(in: folder.path) { coordinator in
      let refusal = try await coordinator.send("POST", "/queues/q/tasks", body: Self.task)
      #expect(refusal.status == 503 && refusal.text.contains(ids[0]) && refusal.headers["Retry-After"] != nil)
      try coordinator.node("n1")
      _ = try await coordinator.done("/batches/\(ids[0])")
      let segment = try await coordinator.send("POST", "/queues/q/tasks", body: Self.task).json["batch"]?.string
      #expect(segment.map(ids.contains) == false)
    }
  }

  @Test("an interrupted rotation is finished: the successor gets the changes and the pause, and the older one closes")
  func interruptedRotation() async throws {
    let folder = TemporaryFolder()
    defer { folder.remove() }
    let records: [JournalRecord] = [.changed(BatchChange(priority: 5).bytes[...]), .suspended(true)]
    let ids = try store([1, 0], in: folder.path, firstResults: records)
    try await TestCoordinator.run(in: folder.path) { coordinator in
      #expect(try await coordinator.send("POST", "/queues/q/tasks", body: Self.task).json["batch"]?.string == ids[1])
      #expect(try await coordinator.get("/batches/\(ids[0])").json["open"]?.bool == false)
      let successor = try await coordinator.get("/batches/\(ids[1])").json
      #expect(successor["priority"]?.int == 5 && successor["paused"]?.bool == true)
    }
  }
}
