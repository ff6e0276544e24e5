import Clockwork
import HTTP
import JSON
import Loop
import Testing

@testable import Batch
@testable import Coordinator
@testable import Journals

/// Tests states that a running coordinator reaches only after days, or through a crash at one exact moment.
@Suite("Queues left by an earlier coordinator", .timeLimit(.minutes(2))) struct QueueRestartTests {
  private static let task = #"[{"task":"echo"}]"#

  /// Writes one open segment (one of the batches that make up a queue) for each element of `taskCounts`, with that many
  /// tasks and a creation time of two days ago. Returns the segments' IDs.
  private func store(
    _ taskCounts: [Int], in path: String, firstResults: [JournalRecord] = [], delayed: Set<Int> = [],
    cancelled: Set<Int> = []
  ) throws -> [String] {
    let opening = try JournalOpening(path)
    defer { opening.close() }
    let created = Timestamp(milliseconds: WallClock.now.milliseconds - 2 * 86_400_000)
    let ids = taskCounts.indices.map { UUIDv7(at: created, random: 0, UInt64($0) << 2) }
    for (number, count) in zip(1..., taskCounts) {
      var manifest = BatchManifest(id: ids[number - 1], name: "q", createdAt: created)
      manifest.isOpen = true
      var membership = QueueMembership(queue: ids[0], name: "q", holdsResults: false, optionsDigest: "")
      membership.number = number
      membership.kind = delayed.contains(number) ? .delayed : .ordinary
      manifest.kind = .segment(membership)
      var tasks = TaskLog(manifest.id)
      var results = RecordWriter()
      for _ in 0..<count { _ = tasks.append(try TaskSpec(parsing: Array(#"{"task":"echo"}"#.utf8)[...])) }
      for record in number == 1 ? firstResults : [] { record.write(into: &results) }
      if cancelled.contains(number) { JournalRecord.cancelled.write(into: &results) }
      let accepted = tasks.accept(manifest)
      let logs = [LogID.Kind.tasks: try #require(accepted).bytes, .results: results.bytes]
      let writes = logs.map { JournalWrite(log: LogID(manifest.id, $0.key), offset: 0, parts: [$0.value[...]]) }
      #expect(opening.directory.write(writes) == [nil, nil])
    }
    return ids.map(\.text)
  }

  @Test("a day-old segment rotates, unless the queue already has 100 unfinished segments")
  func unfinishedSegments() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let ids = try store(Array(repeating: 1, count: 100), in: directory.path)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let refusal = try await coordinator.send("POST", "/queues/q/tasks", body: Self.task)
      #expect(refusal.status == 503 && refusal.text.contains(ids[0]) && refusal.headers["Retry-After"] != nil)
      coordinator.service.problems.refresh(at: coordinator.loop.now)
      let problems = try await coordinator.get("/problems").json["problems"]?.elements ?? []
      #expect(problems.filter { $0["kind"]?.string == "queue_full" }.map { $0["cause"]?.string } == ["segments"])
      try coordinator.node("n1")
      _ = try await coordinator.done("/batches/\(ids[0])")
      let segment = try await coordinator.send("POST", "/queues/q/tasks", body: Self.task).json["batch"]?.string
      #expect(segment.map(ids.contains) == false)
    }
  }

  @Test("an interrupted rotation completes: the new segment inherits the changes and pause, and the old one closes")
  func interruptedRotation() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let records: [JournalRecord] = [.changed(BatchChange(priority: 5).bytes[...]), .suspended(true)]
    let ids = try store([1, 0], in: directory.path, firstResults: records)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      #expect(try await coordinator.send("POST", "/queues/q/tasks", body: Self.task).json["batch"]?.string == ids[1])
      #expect(try await coordinator.get("/batches/\(ids[0])").json["open"]?.bool == false)
      let successor = try await coordinator.get("/batches/\(ids[1])").json
      #expect(successor["priority"]?.int == 5 && successor["paused"]?.bool == true)
    }
  }

  @Test("the first segment of a kind inherits the settings of the other kind's open segment", arguments: [1, 2])
  func interruptedCreation(delayed: Int) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let records: [JournalRecord] = [.changed(BatchChange(priority: 5).bytes[...]), .suspended(true)]
    let ids = try store([1, 0], in: directory.path, firstResults: records, delayed: [delayed])
    try await TestCoordinator.run(in: directory.path) { coordinator in
      for (query, id) in [("?delay_s=600", ids[delayed - 1]), ("", ids[2 - delayed])] {
        let receipt = try await coordinator.send("POST", "/queues/q/tasks\(query)", body: Self.task).json
        let segment = try await coordinator.get("/batches/\(id)").json
        #expect(receipt["batch"]?.string == id && segment["priority"]?.int == 5 && segment["paused"]?.bool == true)
      }
    }
  }

  @Test(
    "a queue deletion holds only if both open segments were cancelled", arguments: [[1], [2], [1, 2]] as [Set<Int>])
  func interruptedDrop(cancelled: Set<Int>) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    _ = try store([1, 1], in: directory.path, delayed: [2], cancelled: cancelled)
    for _ in 0..<2 {
      try await TestCoordinator.run(in: directory.path) { coordinator in
        for query in ["?delay_s=600", ""] {
          let response = try await coordinator.send("POST", "/queues/q/tasks\(query)", body: Self.task)
          #expect(response.status == (cancelled.count == 2 ? 404 : 202))
        }
      }
    }
  }
}
