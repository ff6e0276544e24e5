import Batch
import HTTP
import JSON
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite(.serialized, .timeLimit(.minutes(2))) struct FullDiskTests {
  @Test(
    "a full disk rejects new batches, pauses the running one, shows only durable results, and loses nothing",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
  func full() async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    let path = try await TestCoordinator.run(in: disk.path) { coordinator in
      let node = try coordinator.node("n1", capacity: 10) { $0.begin() }
      let task = #"{"task":"echo","args":"\#(String(repeating: "x", count: 1_000))"}"#
      let path = try await coordinator.submit("[\(Array(repeating: task, count: 40).joined(separator: ","))]")
      try await coordinator.until { node.begun.count == 10 }

      disk.fill()
      let refused = try await coordinator.send("POST", "/batches", body: "{\"tasks\":[\(task)]}")
      #expect(refused.status == 507 && refused.headers["Retry-After"] != nil, "\(refused.text)")
      let first = node.shards
      for shard in first { shard.completeAll() }
      try await coordinator.until { coordinator.service.dispatcher.taskTotals.running == 0 }
      let paused = try await coordinator.get(path).json
      #expect(paused["detail"]?.string?.contains("disk") == true && paused["state"]?.string == "running", "\(paused)")
      // The journal retries the write repeatedly during this wait.
      try await coordinator.loop.sleep(for: JournalLimits.retryInterval * 2)
      #expect(node.begun.count == 10, "something was sent though its result could not be kept")
      #expect(try await coordinator.get("\(path)/results").body.isEmpty, "a result was shown that is not kept")

      disk.empty()
      var completed = first.count
      try await coordinator.until {
        for shard in node.shards[completed...] { shard.completeAll() }
        completed = node.shards.count
        return node.begun.count == 40
      }
      let done = try await coordinator.done(path)
      #expect(done["ok"]?.int == 40 && done["retried"]?.int == 0, "\(done)")
      // Above the usable size, retention would delete the batch once it has been read.
      try await coordinator.until { coordinator.service.retention.limit.bytes > coordinator.journal.byteCount }
      let results = try await coordinator.get("\(path)/results").lines
      #expect(results.compactMap { $0["seq"]?.int } == Array(1...40))
      #expect(Set(results.compactMap { $0["index"]?.int }) == Set(0..<40))
      _ = try await coordinator.submit("[\(task)]")
      return path
    }
    try await TestCoordinator.run(in: disk.path) { coordinator in
      let document = try await coordinator.get(path).json
      #expect(document["ok"]?.int == 40 && document["damaged"] == nil, "\(document)")
      #expect(try await coordinator.get("/batches").json["batches"]?.elements?.count == 2)
    }
  }

  @Test(
    "on a full disk, an acknowledged segment is deleted once its dead letters are copied, if need be to the reserve",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"), arguments: [0, 4 << 20])
  func acknowledgement(reserve: Int) async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    let journalBytes = 1_000_000
    try await TestCoordinator.run(in: disk.path, journalBytes: journalBytes) { coordinator in
      try coordinator.node("n1") { shard in
        for task in shard.tasks { shard.fail(task, #"{"code":"dns","message":"no such host","retryable":false}"#) }
        shard.end()
      }
      #expect(try await coordinator.send("PUT", "/queues/q", body: #"{"hold":true}"#).status == 201)
      for bytes in [journalBytes / 16, journalBytes / 16, 1] {
        let task = #"[{"task":"echo","args":"\#(String(repeating: "x", count: bytes))"}]"#
        #expect(try await coordinator.send("POST", "/queues/q/tasks", body: task).status == 202)
      }
      _ = try await coordinator.wait(for: "/queues/q") { queue in
        queue["error"]?.int == 3 && queue["segments"]?.elements?.count { $0["state"]?.string == "done" } == 2
      }
      var page = try await coordinator.get("/queues/q/results").json
      while page["results"]?.elements?.isEmpty == false {
        page = try await coordinator.get("/queues/q/results?after=\(page["cursor"]?.string ?? "")").json
      }

      try await coordinator.expect(200, "POST", "/queues/q/ack", #"{"cursor":""}"#)
      disk.fill(leaving: reserve)
      try await coordinator.until { coordinator.journal.engine.failure == .full }
      let cursor = try #require(page["cursor"]?.string)
      try await coordinator.expect(200, "POST", "/queues/q/ack", #"{"cursor":"\#(cursor)"}"#)
      if reserve == 0 {
        // The journal retries the copy during this wait.
        try await coordinator.loop.sleep(for: JournalLimits.retryInterval * 2)
        #expect(try await coordinator.get("/queues/q").json["segments"]?.elements?.count == 3)
        disk.empty()
      }
      let queue = try await coordinator.wait(for: "/queues/q") { $0["segments"]?.elements?.count == 1 }
      #expect(queue["dead_letters_dropped"] == nil && queue["dead_letters"]?.int == 3, "\(queue)")
      try await coordinator.expect(200, "POST", "/queues/q/ack", #"{"cursor":"","name":"new"}"#)
      #expect(try await coordinator.expect(200, "DELETE", "/queues/q/errors")["discarded"]?.int == 3)
    }
  }

  @Test(
    "a purge and a drop use the reserve of a full disk, while other results wait",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
  func purgeAndDrop() async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    try await TestCoordinator.run(in: disk.path) { coordinator in
      let node = try coordinator.node("n1") { $0.begin() }
      let batch = try await coordinator.submit(#"[{"task":"echo"}]"#)
      let backlog = "[\(Array(repeating: #"{"task":"absent"}"#, count: 3_000).joined(separator: ","))]"
      for name in ["purged", "dropped"] {
        try await coordinator.expect(201, "PUT", "/queues/\(name)", "{}")
        try await coordinator.expect(202, "POST", "/queues/\(name)/tasks", backlog)
      }
      try await coordinator.until { node.begun.count == 1 }

      disk.fill(leaving: 4 << 20)
      node.shards[0].completeAll()
      try await coordinator.until { coordinator.journal.engine.failure == .full }
      #expect(try await coordinator.expect(200, "DELETE", "/queues/purged/tasks")["cancelled"]?.int == 3_000)
      try await coordinator.expect(204, "DELETE", "/queues/dropped")
      _ = try await coordinator.wait(for: "/batches") { $0["batches"]?.elements?.count == 2 }
      try await coordinator.expect(507, "POST", "/queues/purged/tasks", backlog)
      #expect(try await coordinator.get("\(batch)/results").body.isEmpty, "an ordinary result has used the reserve")
      disk.empty()
      #expect(try await coordinator.done(batch)["ok"]?.int == 1)
    }
  }

  @Test(
    "a queue that cannot rotate on a full disk rejects the addition, and accepts it once after space is freed",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
  func rotation() async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    @Sendable func add(to coordinator: TestCoordinator) async throws -> TestCoordinator.Response {
      try await coordinator.send(
        "POST", "/queues/q/tasks", body: #"[{"task":"echo"}]"#, headers: ["Idempotency-Key": "k"])
    }
    let journalBytes = 1_000_000
    try await TestCoordinator.run(in: disk.path, journalBytes: journalBytes) { coordinator in
      #expect(try await coordinator.send("PUT", "/queues/q", body: "{}").status == 201)
      let large = #"[{"task":"echo","args":"\#(String(repeating: "x", count: journalBytes / 16))"}]"#
      #expect(try await coordinator.send("POST", "/queues/q/tasks", body: large).status == 202)

      disk.fill()
      let refused = try await add(to: coordinator)
      #expect(refused.status == 507 && refused.headers["Retry-After"] != nil, "\(refused.text)")
      #expect(try await coordinator.get("/queues/q").json["segments"]?.elements?.count == 1)

      disk.empty()
      try await coordinator.until { coordinator.service.journal.engine.failure == nil }
      #expect(try await add(to: coordinator).status == 202)
    }
    try await TestCoordinator.run(in: disk.path, journalBytes: journalBytes) { coordinator in
      #expect(try await add(to: coordinator).status == 200)
      let queue = try await coordinator.get("/queues/q").json
      #expect(queue["segments"]?.elements?.map { $0["total"]?.int } == [1, 1] && queue["paused"] == nil, "\(queue)")
      #expect(try await coordinator.get("/batches").json["batches"]?.elements?.count == 2)
    }
  }
}
