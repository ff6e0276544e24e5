import Batch
import Clockwork
import Messages
import Seeds
import Testing

/// Tests the ejection of nodes that cannot reach hosts which their peers can reach. An ejected node gets only probes
/// (single trial tasks). An excused failure is one that the node attributes to an outage of the host.
@Suite struct EjectionTests {
  @Test("five failures, excused or not, on a host that a peer reaches eject a node", arguments: [4, 5], [false, true])
  func witness(failures: Int, isExcused: Bool) {
    var fleet = Fleet()
    fleet.breakNodes("c", with: Fleet.failure(excused: isExcused))
    let batch = fleet.run(Fleet.host(at: "c", tasks: failures))
    #expect(fleet.ok(batch) == failures)
    #expect(fleet.driver.scheduler.ejectedNodes.map(\.cause) == (failures == 5 ? ["connect: shop.test: no route"] : []))
  }

  @Test("a node is ejected after failures on five hosts and a peer's success, in any order", arguments: ["a", "c"])
  func manyHosts(_ broken: String) {
    var fleet = Fleet()
    fleet.breakNodes(broken)
    fleet.run(Fleet.hosts(0..<40), attempts: 1)
    #expect(fleet.ejected == [broken])
  }

  @Test(
    "HTTP errors and failures after sending eject no node", arguments: [ErrorCode.httpStatus, .connect, .timeout])
  func sentRequests(_ code: ErrorCode) {
    var fleet = Fleet()
    fleet.breakNodes("c", with: Fleet.failure(code, acted: code != .httpStatus))
    fleet.run(Fleet.hosts(0..<40))
    #expect(fleet.driver.ejections.isEmpty)
  }

  @Test("hosts that are down for all nodes cause no ejection, even when they recover", arguments: [1, 3], [1, 40])
  func deadHosts(attempts: Int, count: Int) {
    var fleet = Fleet()
    let tasks = (0..<6).flatMap { _ in Fleet.hosts(0..<count) }
    fleet.breakNodes("a", "b", "c")
    fleet.run(tasks, attempts: attempts)
    fleet.driver.pass(.seconds(attempts == 1 ? 10 : 0))
    fleet.breakNodes()
    fleet.run(tasks)
    #expect(fleet.driver.ejections.isEmpty)
  }

  @Test("an ejection ends when all of the node's hosts turn out to be dead")
  func retraction() {
    var fleet = Fleet()
    let live = Fleet.host(at: "a", tasks: 1)
    fleet.outcome = { _, host in host == live[0] ? nil : Fleet.failure() }
    fleet.run(live + Fleet.hosts(0..<40))
    #expect(!fleet.driver.ejections.isEmpty && fleet.ejected.isEmpty)
  }

  @Test("at most half of the nodes are ejected, even after other nodes leave")
  func half() {
    var fleet = Fleet(["a", "b", "c", "d", "e"])
    fleet.breakNodes("c", "d", "e")
    fleet.run(Fleet.hosts(0..<100))
    var counts = [fleet.ejected.count]
    for name in ["a", "b", "c", "d"] {
      fleet.driver.take(.nodeGone(name: name))
      counts.append(fleet.ejected.count)
    }
    #expect(counts.prefix(3) == [2, 2, 1] && counts.last == 0)
  }

  @Test(
    "an ejected node gets no tasks, even after a new report, from a shared queue, or when its peers are saturated",
    arguments: ["http", "flow", "echo"])
  func withheld(_ type: String) {
    var fleet = Fleet.withEjectedNode()
    for name in ["a", "b", "c"] { fleet.driver.httpNode(name, capacity: 10) }
    let batch = fleet.run(Fleet.hosts(100..<160).map { type == "echo" ? nil : $0 }, type: type, attempts: 1)
    #expect(fleet.ok(batch) == 60 && Set(fleet.nodes(of: batch)) == ["a", "b"])
  }

  @Test("tasks that cannot be probes do not avoid a node forever")
  func unprobed() {
    var fleet = Fleet.withEjectedNode()
    fleet.breakNodes()
    fleet.driver.pass(.seconds(61))
    let batch = fleet.run(Array(repeating: nil, count: 30), type: "echo")
    #expect(fleet.nodes(of: batch).contains("c") && fleet.ejected == ["c"])
  }

  @Test(
    "a task that only the ejected node can run goes there, with one free unsent attempt", arguments: [false, true])
  func refund(wasSent: Bool) {
    var fleet = Fleet.withEjectedNode()
    fleet.driver.httpNode("c", workers: ["rare": 1])
    fleet.breakNodes("c", with: Fleet.failure(acted: wasSent))
    let batch = fleet.run([100], type: "rare", attempts: 2)
    #expect(fleet.nodes(of: batch).count == (wasSent ? 2 : 3) && fleet.driver.ends[batch]?[0]?.first?.attempts == 2)
  }

  @Test("tasks wait for slow peers, until those drain or a probe succeeds", arguments: [false, true])
  func slowPeers(isRepaired: Bool) {
    var fleet = Fleet.withEjectedNode()
    for name in ["a", "b"] { fleet.driver.node(name, .slow, types: ["http"]) }
    let batch = fleet.submit(Fleet.hosts(100..<110))
    #expect(fleet.driver.open.isEmpty)
    if isRepaired { fleet.driver.pass(.seconds(1)) }
    for name in ["a", "b"] { fleet.driver.node(name, isRepaired ? .slow : .draining, types: ["http"]) }
    #expect(fleet.driver.sent(to: "c") == (isRepaired ? 1 : 10))
    fleet.breakNodes()
    fleet.finish(batch)
    #expect(fleet.ok(batch) == 10)
  }

  @Test("probes back off and cost no attempts, and the first success returns the node's hosts to it")
  func probes() {
    var fleet = Fleet.withEjectedNode()
    let start = fleet.driver.now
    while fleet.driver.now - start < .seconds(100) {
      let batch = fleet.run([1, 2, 3], attempts: 1, repeatable: false)
      #expect(fleet.ok(batch) == 3)
      fleet.driver.pass(.milliseconds(250))
    }
    let times = fleet.attempts.filter { $0.node == "c" && $0.at > start }.map(\.at)
    #expect(zip(times, times.dropFirst()).map { Int(($1 - $0).inSeconds) } == [2, 4, 8, 16, 30, 30])
    fleet.breakNodes()
    fleet.driver.pass(.seconds(30))
    fleet.run([1])
    var healthy = Fleet()
    let batch = fleet.run(Fleet.hosts(0..<40))
    let expected = healthy.run(Fleet.hosts(0..<40))
    #expect(fleet.ejected.isEmpty && fleet.nodes(of: batch).sorted() == healthy.nodes(of: expected).sorted())
  }

  @Test("a new process under the node's name is not ejected")
  func restart() {
    var fleet = Fleet.withEjectedNode()
    for (process, expected) in [(1, ["c"]), (1, ["c"]), (2, [])] {
      var report = NodeReport(name: "c", capacity: 10, taskTypes: ["http"])
      report.process = UInt64(process)
      fleet.driver.take(.node(report))
      #expect(fleet.ejected == expected)
    }
  }

  @Test("every task ends while nodes break, recover, leave and join", arguments: Seeds.of(UInt64(1)...40))
  func churn(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    let names = ["a", "b", "c", "d"]
    var fleet = Fleet(names, capacity: 8)
    var batches = [UUIDv7]()
    for _ in 0..<40 {
      let name = names.randomElement(using: &random)!
      switch Int.random(in: 0..<8, using: &random) {
      case 0: fleet.driver.take(.nodeGone(name: name))
      case 1: fleet.driver.node(name, [.slow, .draining].randomElement(using: &random)!, types: ["http", "flow"])
      case 2, 3: fleet.driver.httpNode(name, capacity: 8)
      case 4:
        let isHang = Bool.random(using: &random)
        let isExcused = Bool.random(using: &random)
        fleet.breakNodes(name, "a", with: Fleet.failure(.timeout, acted: isHang, excused: isExcused))
      default:
        let limit = Bool.random(using: &random) ? TaskLimit(concurrency: 2) : nil
        batches.append(
          fleet.submit(Fleet.hosts(0..<15) + [nil], type: Bool.random(using: &random) ? "http" : "flow", limit: limit))
      }
      for _ in 0..<Int.random(in: 0..<20, using: &random) { fleet.step() }
    }
    fleet.breakNodes("a")
    for name in names { fleet.driver.httpNode(name, capacity: 8) }
    for batch in batches { fleet.finish(batch) }
    #expect(fleet.driver.ended.count == batches.count)
  }
}
