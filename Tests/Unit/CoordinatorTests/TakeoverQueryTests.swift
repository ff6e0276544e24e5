import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Testing

@testable import Coordinator
@testable import Journals

/// Tests how a restarted coordinator handles the responses, or their absence, when it asks nodes which shards they
/// still hold.
@Suite(.timeLimit(.minutes(2))) struct TakeoverQueryTests {
  private static let mixedTasks = #"[{"task":"worker"},{"task":"worker"},{"task":"echo"}]"#

  /// Runs a scenario on a restarted coordinator whose predecessor left three tasks running on n1, all in one shard. The
  /// scenario receives the batch's URL path, the batch's ID and the shard's ID.
  private static func afterRestart(
    _ scenario:
      @escaping @Sendable (TestCoordinator, _ path: String, _ batch: String, _ shard: String) async throws -> Void
  ) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let sent = CapturedTexts()
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1") { shard in
        shard.begin()
        sent.texts = [shard.id]
      }
      let path = try await coordinator.submit(mixedTasks)
      _ = try await coordinator.wait(for: path) { $0["running"]?.int == 3 }
      try await coordinator.until { !sent.texts.isEmpty }
      return path
    }
    let batch = String(path.split(separator: "/").last ?? "")
    try await TestCoordinator.run(in: directory.path, expecting: ["n1"]) { coordinator in
      try await scenario(coordinator, path, batch, sent.texts[0])
    }
  }

  @Test("a node that fails to list its shards is asked again, so no task runs twice or ends as unknown")
  func askedAgain() async throws {
    try await Self.afterRestart { coordinator, path, batch, shard in
      let node = try coordinator.node("n1", held: [(shard, batch, [0, 1, 2])]) { _, exchange in
        RestartTests.complete(0..<3, on: exchange)
      }
      node.heldRefusals = 2
      let document = try await coordinator.done(path)
      #expect(document["ok"]?.int == 3 && document["unknown"]?.int == 0 && document["retried"]?.int == 0, "\(document)")
      #expect(node.begun.isEmpty && node.attaches == [0] && node.heldAsked == 3)
    }
  }

  @Test("the coordinator reattaches to non-repeatable tasks even if their node does not list its shards in time")
  func notAskedInTime() async throws {
    try await Self.afterRestart { coordinator, path, batch, shard in
      let node = try coordinator.node("n1", held: [(shard, batch, [0, 1, 2])]) { id, exchange in
        #expect(id == shard)
        RestartTests.complete(0..<3, on: exchange)
      }
      node.heldRefusals = .max
      try await coordinator.until { node.heldAsked == 2 }
      coordinator.service.dispatcher.feed(.releaseRestoredBatches)
      let document = try await coordinator.done(path)
      #expect(document["ok"]?.int == 3 && document["unknown"]?.int == 0, "\(document)")
      // The coordinator does not know where the repeatable task is running, so that task runs again.
      #expect(node.begun == [2] && node.attaches == [0])
    }
  }

  @Test("a shard with a later epoch on a claimed node is a successor's, and deposes the coordinator")
  func laterEpoch() async throws {
    try await Self.afterRestart { coordinator, path, batch, shard in
      let node = try coordinator.node("n1", held: [(shard, batch, [0, 1, 2])]) { _, exchange in
        RestartTests.complete(0..<3, on: exchange)
      }
      let epoch = Int(WallClock.now.milliseconds) + 3_600_000
      let held = #""id":"\#(shard)","batch":"\#(batch)","epoch":\#(epoch),"ended":0,"indexes":[0,1,2],"attached":false"#
      node.held = #"{"shards":[{\#(held)}]}"#
      try await coordinator.until { coordinator.service.fencing.standing.isDeposed }
      #expect(try await coordinator.get(path).json["unknown"]?.int == 0)
      #expect(node.begun.isEmpty && node.attaches.isEmpty && node.forgotten.isEmpty)
    }
  }
}
