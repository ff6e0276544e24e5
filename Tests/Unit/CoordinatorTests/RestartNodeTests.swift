import Batch
import JSON
import Testing

@testable import Coordinator
@testable import Journals

/// Tests how a restarted coordinator treats nodes that are present, gone or not yet discovered.
@Suite(.timeLimit(.minutes(2))) struct RestartNodeTests {
  @Test("nodes that a task crashed before a coordinator restart still count toward rejecting the task")
  func quarantine() async throws {
    @Sendable func takeDown(_ name: String, _ coordinator: TestCoordinator) async throws {
      let node = try coordinator.node(name) { $0.begin() }
      try await coordinator.until { node.begun.count == 1 }
      coordinator.service.dispatcher.nodeGone(name)
    }
    try await RestartTests.run(
      { coordinator, _ in
        let path = try await coordinator.submit(#"[{"task":"echo"}]"#)
        for name in ["n1", "n2"] { try await takeDown(name, coordinator) }
        return path
      },
      { coordinator, path in
        try await takeDown("n3", coordinator)
        let document = try await coordinator.done(path)
        #expect(document["error"]?.int == 1, "\(document)")
        let error = try await coordinator.get("\(path)/tasks/0").json["result"]?["error"]
        #expect(error?["code"]?.string == "rejected", "\(error?.text ?? "none")")
        for name in ["n1", "n2", "n3"] { #expect(error?["message"]?.string?.contains("\(name) (") == true) }
        return path
      })
  }

  @Test("a low rate limit survives a restart without its node, even if its batch has ended", arguments: [1, 2])
  func slowRate(tasks: Int) async throws {
    let task = #"{"task":"echo","key":"shop","limit":{"rate_per_s":0.001}}"#
    try await RestartTests.run(
      { coordinator, _ in
        try coordinator.node("n1")
        let path = try await coordinator.submit("[\(Array(repeating: task, count: tasks).joined(separator: ","))]")
        _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 && (tasks > 1 || $0["state"]?.string == "done") }
        return path
      },
      { coordinator, path in
        let node = try coordinator.node("n2")
        let next = try await coordinator.submit("[\(task)]")
        _ = try await coordinator.wait(for: next) { $0["waiting_for"]?.string == "limit" }
        #expect(node.begun.isEmpty)
        return path
      })
  }

  @Test("restored tasks are not dispatched until a node is discovered, because that node may still hold them")
  func noNodeYet() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let sent = CapturedTexts()
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1") { shard in
        shard.begin()
        sent.texts = [shard.id]
      }
      let path = try await coordinator.submit(#"[{"task":"echo"},{"task":"echo"}]"#)
      _ = try await coordinator.wait(for: path) { $0["running"]?.int == 2 }
      try await coordinator.until { !sent.texts.isEmpty }
      return path
    }
    try await TestCoordinator.run(in: directory.path, expecting: nil) { coordinator in
      let dispatcher = coordinator.service.dispatcher
      let before = try await coordinator.get(path).json
      #expect(dispatcher.recoveringBatches == 1 && before["waiting_for"]?.string == "capacity", "\(before)")
      coordinator.service.nodes.expectedNodes = { ["n1"] }
      let batch = path.split(separator: "/").last ?? ""
      let node = try coordinator.node("n1", held: [(sent.texts[0], String(batch), [0, 1])]) { _, exchange in
        RestartTests.complete(0..<2, on: exchange)
      }
      let document = try await coordinator.done(path)
      #expect(document["ok"]?.int == 2 && document["retried"]?.int == 0, "\(document)")
      #expect(node.begun.isEmpty)
    }
  }

  @Test("a restored batch that is cancelled before any node is discovered ends at once, and other batches keep waiting")
  func cancelledEarly() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let paths = try await TestCoordinator.run(in: directory.path) { coordinator in
      var paths: [String] = []
      for _ in 0..<2 { paths.append(try await coordinator.submit(#"[{"task":"echo"}]"#)) }
      return paths
    }
    try await TestCoordinator.run(in: directory.path, expecting: nil) { coordinator in
      _ = try await coordinator.send("DELETE", paths[0])
      #expect(try await coordinator.done(paths[0])["state"]?.string == "cancelled")
      #expect(coordinator.service.dispatcher.recoveringBatches == 1)
    }
  }
}
