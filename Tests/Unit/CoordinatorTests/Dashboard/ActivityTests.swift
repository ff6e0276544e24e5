import HTTP
import JSON
import Testing

@testable import Coordinator

@Suite("A batch's activity in the last 15 minutes, and its hosts", .timeLimit(.minutes(2))) struct ActivityTests {
  private static let refused =
    #"{"code":"http_status","message":"429","retryable":false,"http":{"url":"http://shop.example/0","status":429}}"#

  /// Submits a batch of three tasks for one host, and returns its URL path.
  private static func start(_ coordinator: TestCoordinator, _ behave: @escaping (FakeShard) -> Void) async throws
    -> String
  {
    try coordinator.node("n1", types: ["http"], behave)
    let limit = #""key":"@host","limit":{"concurrency":9}"#
    let tasks = (0..<3).map {
      #"{"task":"http","args":{"url":"http://shop.example/\#($0)"},"id":"t\#($0)",\#(limit)}"#
    }
    return try await coordinator.submit("[\(tasks.joined(separator: ","))]")
  }

  /// Fails the first task with a 429, completes the second, and leaves the third running.
  private static func half(_ shard: FakeShard) {
    for task in shard.tasks {
      switch task["index"]?.int {
      case 0: shard.fail(task, refused)
      case 1: shard.complete(task)
      default: shard.begin()
      }
    }
  }

  @Test("a batch's activity lists its hosts, task outcomes, longest-running tasks and events such as a pause")
  func activity() async throws {
    try await TestCoordinator.run { coordinator in
      let path = try await Self.start(coordinator, Self.half)
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 && $0["error"]?.int == 1 }
      _ = try await coordinator.send("PATCH", path, body: #"{"paused":true}"#)
      let activity = try await coordinator.get("\(path)/activity").json
      let host = try #require(activity["hosts"]?.elements?.first)
      #expect(host["host"]?.string == "shop.example" && host["tasks"]?.int == 2)
      let cells = host["cells"]?.elements?.compactMap { $0.elements?.compactMap(\.double) } ?? []
      #expect(cells.reduce(0) { $0 + $1[3] } == 2 && cells.reduce(0) { $0 + $1[4] } == 1 && cells[0][0] >= 88)
      let outcomes = activity["outcomes"]?.elements?.compactMap { $0.elements?.compactMap(\.int) } ?? []
      #expect(outcomes.reduce(0) { $0 + $1[1] } == 1 && outcomes.reduce(0) { $0 + $1[2] } == 1)
      let running = try #require(activity["oldest"]?.elements?.first)
      #expect(running["index"]?.int == 2 && running["id"]?.string == "t2" && running["node"]?.string == "n1")
      #expect(activity["marks"]?.elements?.compactMap { $0["kind"]?.string } == ["paused"])
      #expect(activity["nodes"]?.elements?.first?["error_percent"]?.double == 50)
    }
  }

  @Test("a host's row shows its limits, its running and waiting tasks, and its 429 responses")
  func hosts() async throws {
    try await TestCoordinator.run { coordinator in
      let path = try await Self.start(coordinator, Self.half)
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 && $0["error"]?.int == 1 }
      let response = try await coordinator.get("/hosts").json
      let host = try #require(response["hosts"]?.elements?.first)
      #expect(response["count"]?.int == 1 && response["next"] == nil && host["key"]?.string == "shop.example")
      #expect(host["allowed"]?["concurrency"]?.int == 9 && host["running"]?.int == 1 && host["waiting"]?.int == 0)
      #expect(host["status_429_per_min"]?.int == 1 && host["failures_per_min"]?.int == 1)
      #expect(path.hasSuffix(host["batch"]?.string ?? "?") && host["p50_ms"]?.double ?? 0 > 1)
      #expect(try await coordinator.get("/hosts?after=1").json["hosts"]?.elements?.isEmpty == true)
    }
  }

  @Test("each rate limit key has one row across all batches, even on a shared host, and the row outlasts its tasks")
  func keys() async throws {
    try await TestCoordinator.run { coordinator in
      let tasks = ["one", "two", "two"].map {
        #"{"task":"http","args":{"url":"http://shop.example/"},"key":"\#($0)","limit":{"rate_per_s":1000}}"#
      }
      let bare = #"{"task":"http","args":{"url":"http://bare.example/"}}"#
      for _ in 0..<2 { _ = try await coordinator.submit("[\((tasks + [bare]).joined(separator: ","))]") }
      func rows() async throws -> [String: JSONValue] {
        let hosts = try await coordinator.get("/hosts").json["hosts"]?.elements ?? []
        return Dictionary(uniqueKeysWithValues: hosts.map { ($0["key"]?.string ?? "", $0) })
      }
      let waiting = try await rows()
      #expect(waiting.mapValues { $0["waiting"]?.int } == ["one": 2, "two": 4, "bare.example": 2])
      try coordinator.node("n1", types: ["http"])
      try await coordinator.until { coordinator.service.dispatcher.runningBatches == 0 }
      let ended = try await rows()
      #expect(ended.count == 3 && ended.values.allSatisfy { $0["waiting"]?.int == 0 && $0["p50_ms"]?.double != nil })
      #expect(ended["two"]?["allowed"]?["rate_per_s"]?.int == 1_000)
    }
  }

  @Test("an ended batch keeps its activity, and its HTML report embeds the data with closing tags escaped")
  func report() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1")
      let path = try await coordinator.submit(#"[{"task":"echo","key":"</script><b>"}]"#)
      _ = try await coordinator.done(path)
      let activity = try await coordinator.get("\(path)/activity").json
      #expect(activity["hosts"]?.elements?.first?["host"]?.string == "</script><b>")
      let report = try await coordinator.get("\(path)/report")
      #expect(report.headers["Content-Disposition"]?.hasPrefix("attachment; filename=\"batch-") == true)
      #expect(report.text.contains(#"\u003c/script>\u003cb>"#) && !report.text.contains("</script><b>"))
    }
  }
}
