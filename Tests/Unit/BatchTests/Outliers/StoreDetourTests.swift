import Batch
import Clockwork
import Messages
import Testing

/// Tests how downloads are rerouted when a store (their destination) fails on one node.
@Suite struct StoreDetourTests {
  private var fleet = Fleet()

  private static func full(_ store: String? = "files") -> AttemptError {
    var error = AttemptError(
      code: .internal, json: Array(#"{"message":"no space"}"#.utf8)[...], isRetryable: true, mayHaveActed: true)
    error.pausesBatch = true
    error.failedStore = store
    return error
  }

  private var impaired: [String] { fleet.driver.scheduler.impairedNodes.map(\.name) }

  /// Runs 30 downloads and returns the nodes that got any of them.
  private mutating func nodes(savingTo store: String = "files") -> Set<String> {
    let batch = fleet.submit(Fleet.hosts(100..<130), attempts: 1, store: store)
    fleet.finish(batch)
    return Set(fleet.nodes(of: batch))
  }

  private mutating func runUntilStopped() { for _ in 0..<100 where fleet.driver.stopped.isEmpty { fleet.step() } }

  @Test("other nodes take the downloads without using an attempt", arguments: ["http", "flow"])
  mutating func detour(_ type: String) {
    fleet.breakNodes("c", with: Self.full())
    let batch = fleet.submit(Fleet.hosts(0..<30) + [nil, nil, nil], type: type, attempts: 1, store: "files")
    fleet.finish(batch)
    #expect(fleet.ok(batch) == 33 && fleet.driver.stopped.isEmpty && fleet.nodes(of: batch).contains("c"))
    #expect(fleet.driver.ends[batch]?.values.allSatisfy { $0.map(\.attempts) == [1] } == true)
    #expect(impaired == ["c"] && fleet.driver.impairments == ["c"])
  }

  @Test("a node is avoided only for its failed store, until a minute passes, a resume or a restart", arguments: 0..<3)
  mutating func exclusion(end: Int) {
    var report = fleet.driver.httpReport("c")
    report.process = 1
    fleet.driver.take(.node(report))
    fleet.breakNodes("c", with: Self.full())
    let waiting = fleet.driver.batch { table in
      table.append(TaskTraits(NodeConstraint(type: "rare", tags: [.store("files")])), attempts: 1, repeatable: true)
    }
    _ = nodes()
    fleet.breakNodes()
    fleet.driver.pass(.seconds(58))
    #expect(nodes() == ["a", "b"] && nodes(savingTo: "other") == ["a", "b", "c"] && impaired == ["c"])
    report.process = 2
    switch end {
    case 0: fleet.driver.pass(.seconds(2))
    case 1: fleet.driver.take(.pause(waiting, false))
    default: fleet.driver.take(.node(report))
    }
    #expect(nodes() == ["a", "b", "c"] && impaired.isEmpty)
  }

  @Test("a task tries each node once, however slowly, and then its batch pauses", arguments: [0, 1, 2])
  mutating func everyNode(slowness: Int) {
    fleet.breakNodes("a", "b", "c", with: Self.full())
    let limit = slowness == 2 ? TaskLimit(ratePerSecond: 0.01) : nil
    let batch = fleet.submit([1], attempts: 1, limit: limit, store: "files")
    for _ in 0..<50 where fleet.driver.stopped.isEmpty {
      if slowness == 1 || fleet.driver.open.isEmpty { fleet.driver.pass(.seconds(slowness == 1 ? 100 : 10)) }
      fleet.step()
    }
    let tried = fleet.nodes(of: batch)
    #expect(tried.sorted() == ["a", "b", "c"] && fleet.driver.ends.isEmpty)
    let others = tried.dropLast().sorted().joined(separator: ", ")
    #expect(fleet.driver.stopReasons == ["no space (on node \(tried[2]); it also failed on \(others))"])
    fleet.breakNodes(tried[0], tried[1], with: Self.full())
    fleet.driver.take(.pause(batch, false))
    for _ in 0..<40 where fleet.driver.ended[batch] == nil {
      fleet.driver.pass(.seconds(10))
      fleet.step()
    }
    #expect(fleet.ok(batch) == 1)
  }

  @Test("a failure on the only node pauses the batch at once, and the node still gets the next batch")
  mutating func loneNode() {
    fleet = Fleet(["a"])
    fleet.breakNodes("a", with: Self.full())
    _ = fleet.submit([1], store: "files")
    fleet.step()
    #expect(fleet.driver.stopReasons == ["no space (on node a)"])
    fleet.breakNodes()
    #expect(nodes() == ["a"])
  }

  @Test("downloads are not rerouted to an ejected node")
  mutating func ejectedPeer() {
    fleet = Fleet.withEjectedNode()
    fleet.outcome = { node, _ in node == "c" ? Fleet.failure() : Self.full() }
    let batch = fleet.submit([100], attempts: 1, store: "files")
    runUntilStopped()
    #expect(fleet.driver.stopped == [batch] && fleet.nodes(of: batch).sorted() == ["a", "b"])
  }

  @Test("a batch pauses at once if the error does not name the task's store", arguments: [nil, "other"])
  mutating func atOnce(_ store: String?) {
    fleet.breakNodes("c", with: Self.full(store))
    let batch = fleet.submit(Fleet.host(at: "c", tasks: 1), store: "files")
    runUntilStopped()
    #expect(fleet.driver.stopped == [batch] && fleet.nodes(of: batch) == ["c"])
  }

  @Test("waiting tasks are recalled, and a POST that was sent fails and pauses its batch", arguments: [false, true])
  mutating func heldTasks(isPost: Bool) throws {
    let batch = fleet.submit(Fleet.host(at: "c", tasks: 3), repeatable: !isPost, store: "files")
    let shard = try #require(fleet.driver.open.first)
    fleet.driver.hold(shard, .connection, started: 1)
    fleet.driver.take(.attempts(shard.id, [AttemptResult(index: 0, outcome: .error(Self.full()))]))
    #expect(fleet.driver.status(batch, 0) == (isPost ? .error : nil))
    #expect(fleet.driver.stopReasons == (isPost ? ["no space (on node c)"] : []))
    #expect(fleet.driver.recalled[shard.id] == [2, 1])
  }
}
