import Batch
import Clockwork
import JSON
import Loop
import Testing

@testable import Coordinator

@Suite(
  "A disk that is smaller than --keep", .serialized, .timeLimit(.minutes(2)),
  .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
struct UsableSizeTests {
  private static let tasks = #"[{"task":"echo","args":"\#(String(repeating: "x", count: 200_000))"}]"#

  private static func run(_ scenario: @escaping @Sendable (TestCoordinator, SmallDisk) async throws -> Void)
    async throws
  {
    let disk = try SmallDisk()
    defer { disk.remove() }
    try await TestCoordinator.run(in: disk.path) { coordinator in
      try await coordinator.until { coordinator.service.retention.limit.isDisk }
      try await scenario(coordinator, disk)
    }
  }

  @Test("producers get 503 before the disk is full, the backlog ends, and many times the disk passes through")
  func backpressure() async throws {
    try await Self.run { coordinator, _ in
      try await coordinator.expect(201, "PUT", "/queues/q", "{}")
      var accepted = 0
      var response = try await coordinator.send("POST", "/queues/q/tasks", body: Self.tasks)
      while response.status == 202 {
        accepted += 1
        response = try await coordinator.send("POST", "/queues/q/tasks", body: Self.tasks)
      }
      #expect(response.status == 503 && response.text.contains("usable disk space"), "\(response.text)")
      #expect(accepted > 10)
      try coordinator.node("n1")
      for _ in 0..<100 {
        _ = try await coordinator.wait(for: "/queues/q") { $0["queued"]?.int == 0 && $0["running"]?.int == 0 }
        try await coordinator.expect(202, "POST", "/queues/q/tasks", Self.tasks)
      }
    }
  }

  @Test("another program that fills the disk costs only batches that were read or retried, even if they were evicted")
  func otherProgram() async throws {
    try await Self.run { coordinator, disk in
      coordinator.service.registry.maxEndedInMemory = 0
      try coordinator.node("n1") { shard in
        for task in shard.tasks { shard.fail(task, #"{"code":"dns","message":"no such host","retryable":false}"#) }
        shard.end()
      }
      var paths: [String] = []
      for _ in 0..<3 {
        paths.append(try await coordinator.submit(Self.tasks))
        _ = try await coordinator.done(paths[paths.count - 1])
      }
      #expect(try await coordinator.get("\(paths[1])/results").lines.count == 1)
      // These requests reach the end of a batch without its results.
      for query in ["after=1", "order=index&from=1", "status=ok"] {
        #expect(try await coordinator.get("\(paths[0])/results?\(query)").body.isEmpty)
      }
      let retry = try await coordinator.expect(202, "POST", "\(paths[2])/retry")
      paths.append("/batches/\(retry["id"]?.string ?? "")")
      _ = try await coordinator.done(paths[3])
      #expect(coordinator.service.registry.evictedIDs.contains { paths[1].hasSuffix($0.text) })

      disk.fill()
      try await coordinator.until { coordinator.service.registry.count <= 2 }
      try await coordinator.expect(507, "POST", "/batches", #"{"tasks":[{"task":"echo"}]}"#)
      for (path, status) in zip(paths, [200, 404, 404, 200]) { try await coordinator.expect(status, "GET", path) }
      #expect(coordinator.service.retention.takenShare > 0.8)
    }
  }

  @Test("listing the dead letters of a queue with a stuck cursor does not fill the disk with their copies")
  func earlyCopies() async throws {
    try await Self.run { coordinator, _ in
      try coordinator.node("n1") { shard in
        for task in shard.tasks { shard.fail(task, #"{"code":"dns","message":"no such host","retryable":false}"#) }
        shard.end()
      }
      try await coordinator.expect(201, "PUT", "/queues/q", "{}")
      try await coordinator.expect(200, "POST", "/queues/q/ack", #"{"cursor":""}"#)
      var accepted = 0
      while try await coordinator.send("POST", "/queues/q/tasks", body: Self.tasks).status == 202 {
        accepted += 1
        _ = try await coordinator.wait(for: "/queues/q") { $0["error"]?.int == accepted }
      }
      let errors = try await coordinator.expect(200, "GET", "/queues/q/errors")
      let unavailable = try #require(errors["unavailable"]?.int)
      #expect(errors["failed"]?.int == accepted - unavailable && unavailable > accepted / 2)
      #expect(coordinator.service.retention.takenShare < 1.25)
    }
  }

  @Test("the usable size is 7/8 of the journal and the free space beyond the reserve, and applies only below --keep")
  func size() {
    let free = JournalLimits.minFreeDiskBytes + 500
    #expect(StorageLimit(keepBytes: 701, journalBytes: 300, freeBytes: free).bytes == 700)
    #expect(StorageLimit(keepBytes: 700, journalBytes: 300, freeBytes: free) == StorageLimit(keepBytes: 700))
    #expect(StorageLimit(keepBytes: 700, journalBytes: 300, freeBytes: .max) == StorageLimit(keepBytes: 700))
  }
}
