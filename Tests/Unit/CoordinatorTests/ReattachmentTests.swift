import Batch
import Clockwork
import Glibc
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

@Suite(.timeLimit(.minutes(2))) struct ReattachmentTests {
  private func tasks(_ count: Int, type: String = "worker") -> String {
    "[\(Array(repeating: "{\"task\":\"\(type)\"}", count: count).joined(separator: ","))]"
  }

  /// Checks that all tasks succeeded, that each index has exactly one result, and that no task was started twice.
  private func expectOnce(
    _ coordinator: TestCoordinator, _ path: String, _ count: Int, on node: FakeNode
  ) async throws {
    let done = try await coordinator.done(path)
    #expect(done["ok"]?.int == count && done["unknown"]?.int == 0 && done["retried"]?.int == 0)
    let indices = try await coordinator.get("\(path)/results").lines.compactMap { $0["index"]?.int }
    #expect(indices.sorted() == Array(0..<count))
    #expect(node.begun.sorted() == Array(0..<count))
  }

  @Test("a shard whose connection breaks in mid-response resumes where it stopped, repeatedly")
  func cut() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { shard in
        shard.complete(shard.tasks[0])
        shard.complete(shard.tasks[1])
      }
      var attached = 0
      node.onAttach = { shard in
        attached += 1
        if attached == 1 { shard.complete(shard.tasks[2]) } else { shard.completeRemaining() }
      }
      let path = try await coordinator.submit(tasks(10))
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 2 }
      node.shards[0].cut()
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 3 }
      #expect(try await coordinator.get(path).json["running"]?.int == 7)
      node.shards[0].cut()
      try await expectOnce(coordinator, path, 10, on: node)
      #expect(node.attaches == [2, 3])
    }
  }

  @Test("results produced while the coordinator was disconnected are delivered, and none is recorded twice")
  func missed() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.complete($0.tasks[0]) }
      // The node resends results that it has already sent. This must be harmless, in case a node counts results
      // differently from the coordinator.
      node.onAttach = { shard in
        for task in shard.tasks { shard.complete(task) }
        shard.end()
      }
      let path = try await coordinator.submit(tasks(5))
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 }
      node.shards[0].cut()
      node.shards[0].complete(node.shards[0].tasks[1])
      try await expectOnce(coordinator, path, 5, on: node)
    }
  }

  @Test("the coordinator also reattaches to a shard whose connection breaks before the response starts")
  func cutBeforeHead() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.cut() }
      node.onAttach = { $0.completeAll() }
      let path = try await coordinator.submit(tasks(4))
      try await expectOnce(coordinator, path, 4, on: node)
      #expect(node.attaches == [0])
    }
  }

  @Test("a node gets no new shards until the coordinator has reattached to its interrupted shard")
  func noNewShardsWhileReattaching() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { shard in
        if shard.tasks.count == 3 { shard.begin() } else { shard.completeAll() }
      }
      node.attachRefusal = 503
      node.onAttach = { $0.completeRemaining() }
      let first = try await coordinator.submit(tasks(3))
      try await coordinator.until { node.begun.count == 3 }
      node.shards[0].cut()
      try await coordinator.until { !node.attaches.isEmpty }
      let second = try await coordinator.submit(tasks(2))
      coordinator.service.dispatcher.nodeSeen(node.report, at: node.authority)
      try await coordinator.until { node.attaches.count == 3 }
      #expect(node.shards.count == 1)
      #expect(try await coordinator.get(first).json["running"]?.int == 3)
      node.attachRefusal = nil
      #expect(try await coordinator.done(first)["ok"]?.int == 3)
      #expect(try await coordinator.done(second)["ok"]?.int == 2)
      #expect(node.begun.count == 5)
    }
  }

  @Test("the coordinator stops waiting for a shard when its node is gone")
  func gone() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.begin() }
      node.attachRefusal = 503
      let path = try await coordinator.submit(tasks(3, type: "echo"))
      try await coordinator.until { node.begun.count == 3 }
      node.shards[0].cut()
      try await coordinator.until { !node.attaches.isEmpty }
      let other = try coordinator.node("n2")
      coordinator.service.dispatcher.nodeGone("n1")
      #expect(try await coordinator.done(path)["ok"]?.int == 3)
      #expect(other.begun.count == 3)
    }
  }

  @Test("a refused connection means that the node's process is gone and its shards are lost")
  func connectionRefused() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.begin() }
      let once = try await coordinator.submit(tasks(3))
      let again = try await coordinator.submit(tasks(3, type: "echo"))
      try await coordinator.until { node.begun.count == 6 }
      node.close()
      try coordinator.node("n2")
      #expect(try await coordinator.done(again)["ok"]?.int == 3)
      #expect(try await coordinator.done(once)["unknown"]?.int == 3)
    }
  }

  @Test("a shard that the node no longer knows is lost, and its non-repeatable tasks end as unknown")
  func forgotten() async throws {
    try await TestCoordinator.run { coordinator in
      for status in [404, 400, 405, 410] {
        let node = try coordinator.node("n\(status)") { shard in
          if shard.tasks.count == 3 { shard.begin() } else { shard.completeAll() }
        }
        node.attachRefusal = status
        let once = try await coordinator.submit(tasks(3))
        try await coordinator.until { node.begun.count == 3 }
        node.shards[0].cut()
        let result = try await coordinator.done(once)
        #expect(result["unknown"]?.int == 3)
        #expect(node.attaches.count == 1)
        coordinator.service.dispatcher.nodeGone(node.name)
      }
    }
  }

  @Test("a shard is safely resent if the node shows that it never arrived, but not once the node has sent results")
  func neverCame() async throws {
    try await TestCoordinator.run { coordinator in
      var drops = 1
      let node = try coordinator.node("n1") { shard in
        guard drops > 0 else { return shard.completeAll() }
        drops -= 1
        shard.cut()
      }
      node.historyWindowMilliseconds = 1_000_000
      let once = try await coordinator.submit(tasks(3))
      let done = try await coordinator.done(once)
      #expect(done["ok"]?.int == 3 && done["retried"]?.int == 0 && node.begun.count == 6)
      // The node's history is too short to cover the shard: the node started while the shard was in flight, or has
      // forgotten shards since.
      drops = 1
      node.historyWindowMilliseconds = 50
      #expect(try await coordinator.done(try await coordinator.submit(tasks(3)))["unknown"]?.int == 3)
      for knows in [-1, .min, .max] {
        drops = 1
        node.historyWindowMilliseconds = knows
        let lost = try await coordinator.done(try await coordinator.submit(tasks(3)))
        #expect(lost["unknown"]?.int == (knows == .max ? 0 : 3))
      }
      let taken = try coordinator.node("n2", types: ["taken"]) { $0.complete($0.tasks[0]) }
      taken.historyWindowMilliseconds = 1_000_000
      let begun = try await coordinator.submit(tasks(3, type: "taken"))
      _ = try await coordinator.wait(for: begun) { $0["ok"]?.int == 1 }
      taken.shards[0].cut()
      #expect(try await coordinator.done(begun)["unknown"]?.int == 2)
    }
  }

  @Test("a non-repeatable task whose node is gone before the task was sent runs on another node")
  func goneBeforeSent() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let dispatcher = coordinator.service.dispatcher
      let path = try await coordinator.submit(#"[{"task":"worker"}]"#)
      // Blocking the log keeps the intent to send the task from becoming durable, so the task is not sent.
      try DurableVisibilityTests.block("\(directory.path)\(path)/results.log")
      let gone = try coordinator.node("n1")
      try await coordinator.until { coordinator.service.transport.hasShards }
      dispatcher.nodeGone("n1")
      rmdir("\(directory.path)\(path)/results.log")
      let other = try coordinator.node("n2")
      let done = try await coordinator.done(path)
      #expect(done["ok"]?.int == 1 && done["unknown"]?.int == 0, "\(done)")
      #expect(gone.begun.isEmpty && other.begun == [0])
    }
  }

  @Test("a node that has left gets only one reattach request for its shard")
  func left() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.begin() }
      node.attachRefusal = 503
      let path = try await coordinator.submit(tasks(3, type: "echo"))
      try await coordinator.until { node.begun.count == 3 }
      coordinator.service.dispatcher.nodeLeft(node.report, at: node.authority)
      try coordinator.node("n2")
      node.shards[0].cut()
      #expect(try await coordinator.done(path)["ok"]?.int == 3)
      #expect(node.attaches.count == 1)
    }
  }

  @Test("a cancellation reaches the tasks of a shard while the coordinator is reattaching to it")
  func cancelled() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.begin() }
      node.attachRefusal = 503
      node.onAttach = { _ in }
      let path = try await coordinator.submit(tasks(3))
      try await coordinator.until { node.begun.count == 3 }
      node.shards[0].cut()
      try await coordinator.until { !node.attaches.isEmpty }
      async let response = coordinator.send("DELETE", path)
      try await coordinator.until { node.shards[0].wasCancelled }
      node.attachRefusal = nil
      node.onAttach = { $0.end() }
      _ = try await response
      #expect(try await coordinator.done(path)["cancelled"]?.int == 3)
    }
  }

  @Test("finished shards are acknowledged with the node's next shard, and the last one in a separate request")
  func acknowledged() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1")
      for round in 1...3 {
        // One task makes one shard. On a busy machine the node looks slow, and a larger batch would be split.
        _ = try await coordinator.done(try await coordinator.submit(tasks(1)))
        let finished = node.shards.prefix(round - 1).map(\.id)
        #expect(Set(node.done + node.forgotten).isSuperset(of: finished))
        // The acknowledgement follows the results, within the next few event loop iterations.
        try await coordinator.until { node.shards.count == round }
        for _ in 0..<5 { await coordinator.loop.yield() }
      }
      try await coordinator.until { Set(node.done + node.forgotten) == Set(node.shards.map(\.id)) }
      #expect(node.done.count >= 2)
      #expect(node.shards.allSatisfy { !$0.wasCancelled })
    }
  }

  @Test("a shard that is abandoned because of a malformed response is not left running on the node")
  func garbled() async throws {
    try await TestCoordinator.run { coordinator in
      var shards = 0
      let node = try coordinator.node("n1") { shard in
        shards += 1
        if shards == 1 { shard.write("what?") } else { shard.completeAll() }
      }
      let path = try await coordinator.submit(tasks(2, type: "echo"))
      #expect(try await coordinator.done(path)["ok"]?.int == 2)
      try await coordinator.until { node.forgotten.contains(node.shards[0].id) }
      #expect(node.attaches.isEmpty)
    }
  }

  @Test("an impossible result count from a node is treated as a malformed response, and the tasks are retried")
  func impossibleCount() async throws {
    try await TestCoordinator.run { coordinator in
      for claim in ["9223372036854775807", "4", "two"] {
        var shards = 0
        let node = try coordinator.node("n1") { shard in
          shards += 1
          if shards == 1 { shard.cut() } else { shard.completeAll() }
        }
        node.inherited = { _, exchange in
          exchange.startStream(status: 200, headers: ["Ignareo-After": claim])
          exchange.write(Array("{\"index\":0,\"status\":\"ok\",\"value\":1}\n{\"end\":true}\n".utf8))
          exchange.finish()
        }
        let path = try await coordinator.submit(tasks(3, type: "echo"))
        let document = try await coordinator.done(path)
        #expect(document["ok"]?.int == 3 && document["retried"]?.int == 3, "\(claim): \(document)")
        try await coordinator.until { node.forgotten.contains(node.shards[0].id) }
        coordinator.service.dispatcher.nodeGone("n1")
        node.close()
      }
    }
  }
}
