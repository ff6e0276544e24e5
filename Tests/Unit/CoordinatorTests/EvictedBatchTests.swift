import Clockwork
import Glibc
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// Tests ended batches that were evicted from memory and exist only on disk.
@Suite(.timeLimit(.minutes(2))) struct EvictedBatchTests {
  private static let key: HTTPHeaders = ["Idempotency-Key": "once"]
  private static let body = #"{"tasks":[{"task":"echo","args":0}]}"#

  /// Runs `count` batches in sequence, so that all but two are evicted from memory. Returns their URL paths.
  private static func fill(_ coordinator: TestCoordinator, _ count: Int) async throws -> [String] {
    let registry = coordinator.service.registry
    registry.maxEndedInMemory = 2
    try coordinator.node("n1")
    var paths: [String] = []
    for index in 0..<count {
      let response = try await coordinator.send(
        "POST", "/batches", body: body.replacing("0", with: "\(index)"), headers: index == 0 ? key : [:])
      paths.append(try #require(response.headers["Location"]))
      _ = try await coordinator.done(paths[index])
    }
    return paths
  }

  private static func count(_ coordinator: TestCoordinator) async throws -> Int {
    try await coordinator.get("/batches").json["batches"]?.elements?.count ?? -1
  }

  private static func id(_ path: String) -> UUIDv7 { UUIDv7(String(path.split(separator: "/").last!))! }

  private static func check(_ coordinator: TestCoordinator, _ paths: [String]) async throws {
    let first = try await coordinator.get("/batches?limit=4&state=done").json
    let second = try await coordinator.get("/batches?after=\(try #require(first["next"]?.string))").json
    let listed = [first, second].flatMap { $0["batches"]?.elements ?? [] }
    #expect(listed.compactMap { $0["id"]?.string } == paths.reversed().map { id($0).text })
    #expect(listed.allSatisfy { $0["ok"]?.int == 1 && $0["state"]?.string == "done" })
    #expect(try await coordinator.get("/batches?state=cancelled").json["batches"]?.elements?.isEmpty == true)
    for (index, path) in paths.enumerated() {
      #expect(try await coordinator.get("\(path)/results").lines.first?["value"]?.int == index)
    }
  }

  @Test("evicted batches can be listed, read and deleted, also after a restart")
  func reading() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let paths = try await Self.fill(coordinator, 7)
        let registry = coordinator.service.registry
        #expect(paths.contains { registry.isEvicted(Self.id($0)) })
        try await Self.check(coordinator, paths)
        return paths.joined(separator: " ")
      },
      { coordinator, text in
        let paths = text.split(separator: " ").map(String.init)
        try await Self.check(coordinator, paths)
        #expect(try await coordinator.send("DELETE", "\(paths[3])?purge=true").status == 204)
        #expect(try await coordinator.get(paths[3]).status == 404)
        return text
      },
      { coordinator, text in
        var paths = text.split(separator: " ").map(String.init)
        let gone = paths.remove(at: 3)
        #expect(try await coordinator.get(gone).status == 404)
        let left = try await Self.count(coordinator)
        #expect(left == 6)
        return text
      })
  }

  @Test("an idempotency key returns its evicted batch, or 410 for a day if that was purged, also after a restart")
  func keys() async throws {
    let again: @Sendable (TestCoordinator) async throws -> TestCoordinator.Response = {
      try await $0.send("POST", "/batches", body: Self.body, headers: Self.key)
    }
    try await RestartTests.run(
      { coordinator, _ in
        let path = try await Self.fill(coordinator, 4)[0]
        let response = try await again(coordinator)
        #expect(response.status == 200 && response.headers["Location"] == path)
        #expect(try await coordinator.send("DELETE", "\(path)?purge=true").status == 204)
        let refused = try await again(coordinator)
        #expect(refused.status == 410 && refused.text.contains("batch_gone"))
        return path
      },
      { coordinator, path in
        #expect(try await again(coordinator).status == 410)
        #expect(try await coordinator.get(path).status == 404)
        let service = coordinator.service
        service.uptime.resume(at: service.uptime.now + CoordinatorLimits.idempotencyKeyRetentionMilliseconds)
        service.retention.deleteExpired()
        let response = try await again(coordinator)
        #expect(response.status == 202)
        return path
      })
  }

  @Test("evicted batches age by accumulated coordinator uptime, not by the wall clock")
  func age() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let paths = try await Self.fill(coordinator, 4)
        let service = coordinator.service
        service.uptime.resume(at: 3_500_000)
        service.retention.deleteExpired()
        #expect(try await Self.count(coordinator) == 4)
        coordinator.journal.engine.save(uptime: service.uptime.now)
        return paths[0]
      },
      { coordinator, path in
        let service = coordinator.service
        #expect(service.uptime.now >= 3_500_000)
        service.uptime.resume(at: 3_700_000)
        service.retention.deleteExpired()
        let left = try await Self.count(coordinator)
        #expect(left == 0)
        return path
      })
  }

  @Test("an evicted batch with an unreadable record does not hide other batches, and can be deleted")
  func unreadable() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator async throws in
      let paths = try await Self.fill(coordinator, 5)
      try #require(coordinator.service.registry.isEvicted(Self.id(paths[1])))
      unlink("\(directory.path)\(paths[1])/ended")
      let listed = try await coordinator.get("/batches").json["batches"]?.elements ?? []
      #expect(listed.count == 5 && listed[3]["damaged"]?.bool == true)
      #expect(try await coordinator.get(paths[1]).status == 503)
      #expect(try await coordinator.send("DELETE", "\(paths[1])?purge=true").status == 204)
      #expect(try await coordinator.get(paths[1]).status == 404)
    }
  }

  @Test("a result that is corrupted after its batch has ended is reported without a restart")
  func corruption() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator async throws in
      try coordinator.node("n1")
      let text = String(repeating: "v", count: 200 << 10)
      let tasks = Array(repeating: #"{"task":"echo","args":"\#(text)"}"#, count: 6)
      let path = try await coordinator.submit("[\(tasks.joined(separator: ","))]")
      _ = try await coordinator.done(path)
      let file = open("\(directory.path)\(path)/results.log", O_WRONLY)
      pwrite(file, "!", 1, 300 << 10)
      close(file)
      let lines = try await coordinator.get("\(path)/results").lines
      #expect(lines.compactMap { $0["seq"]?.int } == Array(1...6))
      #expect(lines.map { $0["status"]?.string }.count { $0 == "unknown" } == 1)
      #expect(try await coordinator.get(path).json["damage"]?.string?.contains("1 results are lost") == true)
    }
  }
}
