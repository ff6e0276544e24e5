import Batch
import Clockwork
import JSON
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite("Dead letters across crashes", .timeLimit(.minutes(5))) struct DeadLetterCrashTests {
  private static let journalBytes = 1_000_000
  /// Sized so that nine orders fill a segment (one of the batches that make up a queue), and a retry takes two or three
  /// orders at a time.
  private static let padding = String(repeating: "x", count: 7_000)
  private static let orders = 18

  @Test("after a crash at any commit of a copy or a retry, each failed order runs once", arguments: [true, false])
  func crashes(holds: Bool) async throws {
    let dataDirectory = TemporaryDirectory()
    let recorder = CrashRecorder()
    defer {
      dataDirectory.remove()
      recorder.remove()
    }
    try await TestCoordinator.run(in: dataDirectory.path, journalBytes: Self.journalBytes, recorder: recorder) {
      coordinator in
      try await Self.failAndRetry(coordinator, holds: holds, recorder)
    }
    #expect(recorder.directories.count > 25)
    for directory in recorder.directories {
      let runs = try await TestCoordinator.run(in: directory, journalBytes: Self.journalBytes, Self.finish)
      #expect(runs.sorted() == Array(0..<Self.orders), "after \(directory)")
    }
  }

  /// The node fails each order once and never finishes its retry, so an order can succeed only under the coordinator
  /// that starts after the crash.
  private static func failAndRetry(_ coordinator: TestCoordinator, holds: Bool, _ recorder: CrashRecorder) async throws
  {
    var failed: Set<Int> = []
    try coordinator.node("n1") { shard in
      let fresh = shard.tasks.filter { task in task["args"]?["order"]?.int.map { failed.insert($0).inserted } ?? true }
      shard.begin()
      for task in fresh {
        guard task["args"]?["order"] != nil else {
          shard.complete(task)
          continue
        }
        shard.fail(task, #"{"code":"connect","message":"refused","retryable":false}"#)
      }
      if fresh.count == shard.tasks.count { shard.end() }
    }
    try await coordinator.expect(201, "PUT", "/queues/q", #"{"hold":\#(holds)}"#)
    var segments: [String] = []
    for first in [0, orders / 2] {
      let tasks = (first..<first + orders / 2).map { #"{"task":"echo","args":{"order":\#($0),"x":"\#(padding)"}}"# }
      let added = try await coordinator.expect(202, "POST", "/queues/q/tasks", "[\(tasks.joined(separator: ","))]")
      segments.append(try #require(added["batch"]?.string))
    }
    _ = try await coordinator.wait(for: "/queues/q") { $0["error"]?.int == orders }
    _ = try await coordinator.done("/batches/\(segments[0])")

    recorder.isRecording = true
    try await coordinator.expect(202, "POST", "/queues/q/tasks", #"[{"task":"echo"}]"#)
    _ = try await coordinator.wait(for: "/queues/q") { $0["ok"]?.int == 1 }
    _ = try await coordinator.done("/batches/\(segments[1])")
    try await coordinator.expect(202, "POST", "/batches/\(segments[1])/retry?new=true&index=3")
    try await consume(coordinator)
    if !holds { try await coordinator.expect(204, "DELETE", "/batches/\(segments[0])?purge=true") }
    _ = try await coordinator.wait(for: "/queues/q") { $0["segments"]?.elements?.count == (holds ? 1 : 2) }
    #expect(try await coordinator.expect(200, "POST", "/queues/q/retry")["retried"]?.int == orders - 1)
    let queue = try await coordinator.get("/queues/q").json
    #expect(queue["dead_letters"]?.int == 0 && queue["segments"]?.elements?.last?["number"]?.int ?? 0 > 3, "\(queue)")
  }

  /// Does what an operator would: consumes the results and retries the dead letters until none are left. Returns the
  /// orders that ran.
  @Sendable private static func finish(_ coordinator: TestCoordinator) async throws -> [Int] {
    var runs: [Int] = []
    try coordinator.node("n2") { shard in
      runs += shard.tasks.compactMap { $0["args"]?["order"]?.int }
      shard.completeAll()
    }
    for _ in 0..<orders {
      let batches = coordinator.service.registry
      try await coordinator.until { batches.running.allSatisfy { $0.resultCount == $0.total } }
      try await consume(coordinator)
      if try await coordinator.get("/queues/q").json["dead_letters"]?.int == 0 { return runs }
      let retry = try await coordinator.send("POST", "/queues/q/retry")
      #expect([200, 503].contains(retry.status), "\(retry.text)")
    }
    Issue.record("dead letters are left")
    return runs
  }

  private static func consume(_ coordinator: TestCoordinator) async throws {
    var cursor = ""
    while true {
      let page = try await coordinator.expect(200, "GET", "/queues/q/results?after=\(cursor)")
      cursor = try #require(page["cursor"]?.string)
      if page["results"]?.elements?.isEmpty == true { break }
    }
    try await coordinator.expect(200, "POST", "/queues/q/ack", #"{"cursor":"\#(cursor)"}"#)
  }
}
