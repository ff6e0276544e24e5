import Batch
import Clockwork
import Messages
import Testing

/// Tests how the scheduler moves a host's tasks to another node when they fail on the host's usual node.
@Suite struct HostMoveTests {
  @Test(
    "a failure uses an attempt, and the retry runs elsewhere", arguments: [ErrorCode.dns, .connect, .tls, .timeout])
  func retryMoves(_ code: ErrorCode) {
    var fleet = Fleet()
    fleet.breakNodes("c", with: Fleet.failure(code))
    let batch = fleet.run(Fleet.host(at: "c", tasks: 1), repeatable: false)
    #expect(fleet.ok(batch) == 1 && fleet.driver.ends[batch]?[0]?.first?.attempts == 2)
    #expect(fleet.driver.ejections.isEmpty)
  }

  @Test("a dead host moves once")
  func deadHost() {
    var fleet = Fleet()
    fleet.breakNodes("a", "b", "c")
    let batch = fleet.run(Fleet.host(at: "c", tasks: 1), attempts: 5)
    let nodes = fleet.nodes(of: batch)
    #expect(nodes.count == 5 && nodes[0] == "c" && nodes[1] != "c" && Set(nodes[1...]).count == 1)
  }

  @Test("a node that got a response during the attempt keeps the host")
  func workingNode() {
    var fleet = Fleet()
    let dead = Fleet.host(at: "c", tasks: 1)
    fleet.outcome = { _, host in host == dead[0] ? Fleet.failure() : nil }
    _ = fleet.submit(Fleet.hosts(0..<40))
    let batch = fleet.run(dead, attempts: 2)
    #expect(fleet.nodes(of: batch) == ["c", "c"])
  }

  @Test(
    "tasks that wait on the failing node are recalled and bypass it, except those that wait for DNS",
    arguments: [HoldReason.limit, .hostDown, .dns])
  func heldTasks(_ reason: HoldReason) throws {
    var fleet = Fleet()
    _ = fleet.submit(Fleet.host(at: "c", tasks: 3), limit: TaskLimit(concurrency: 3))
    let shard = try #require(fleet.driver.open.first)
    fleet.driver.hold(shard, reason, started: 1)
    fleet.driver.fail(shard, index: 0, acted: false, code: .connect)
    #expect(fleet.driver.recalled[shard.id] == (reason == .dns ? nil : [2, 1]))
    fleet.driver.pass(.seconds(1))
    #expect(fleet.driver.sent() == 4 && fleet.driver.sent(to: "c") == 3)
  }

  @Test("an outage under an adaptive limit costs no attempts, although only the host's usual node excuses failures")
  func outage() {
    var fleet = Fleet()
    fleet.outcome = { node, _ in Fleet.failure(excused: node == "c") }
    let batch = fleet.submit(Fleet.host(at: "c", tasks: 10), attempts: 1, limit: TaskLimit(concurrency: 4))
    while fleet.driver.now < .zero + .seconds(150) { fleet.step() }
    fleet.breakNodes()
    fleet.finish(batch)
    #expect(fleet.ok(batch) == 10 && fleet.driver.ejections.isEmpty)
    #expect(Set(fleet.nodes(of: batch)).count == 2)
  }

  @Test("one failure on a working node does not strand its host on a broken one")
  func returnsToWorkingNode() {
    var fleet = Fleet(["a", "c"])
    let host = Fleet.host(at: "a", tasks: 1)
    fleet.run(host)
    fleet.breakNodes("a", "c")
    let batch = fleet.submit(host)
    fleet.step()
    fleet.breakNodes("c")
    fleet.finish(batch)
    #expect(fleet.nodes(of: batch) == ["a", "c", "a"] && fleet.ok(batch) == 1)
  }

  @Test("a host that was down for both nodes ends up on the one that works", arguments: ["a", "c"])
  func lateServer(broken: String) {
    var fleet = Fleet(["a", "c"])
    fleet.breakNodes("a", "c")
    fleet.run([1])
    fleet.breakNodes(broken)
    let batch = fleet.run(Array(repeating: 1, count: 30), limit: TaskLimit(concurrency: 2))
    #expect(fleet.ok(batch) == 30)
  }

  @Test("a failure after a redirect moves the host when it repeats")
  func afterRedirect() {
    var fleet = Fleet()
    fleet.breakNodes("c", with: Fleet.failure(.tls, acted: true))
    let batch = fleet.run(Fleet.host(at: "c", tasks: 1))
    #expect(fleet.nodes(of: batch).map { $0 == "c" } == [true, true, false])
  }

  @Test("a move outlasts a slow rate limit, and ends a minute after its first success")
  func lifetime() {
    var fleet = Fleet()
    let host = Fleet.host(at: "c", tasks: 1)
    fleet.breakNodes("c")
    fleet.run(host, attempts: 1)
    fleet.breakNodes()
    for seconds in [300, 59, 2] {
      fleet.driver.pass(.seconds(seconds))
      fleet.run(host)
    }
    #expect(fleet.attempts.map { $0.node == "c" } == [true, false, false, true])
  }
}
