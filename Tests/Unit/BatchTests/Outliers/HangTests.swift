import Batch
import Clockwork
import Messages
import Testing

/// Tests requests that hang, which means that they were sent but got no response. A node's gate (its admission control)
/// may excuse a failure as an outage of the host, so that it does not count as an attempt.
@Suite struct HangTests {
  private static func hang(_ code: ErrorCode = .timeout, excused: Bool = false) -> AttemptError {
    Fleet.failure(code, acted: true, excused: excused)
  }

  @Test("a hang uses an attempt, and the retry runs elsewhere", arguments: [ErrorCode.timeout, .lost])
  func retryMoves(_ code: ErrorCode) {
    var fleet = Fleet()
    fleet.breakNodes("c", with: Self.hang(code))
    let batch = fleet.run(Fleet.host(at: "c", tasks: 1))
    #expect(fleet.ok(batch) == 1 && fleet.driver.ends[batch]?[0]?.first?.attempts == 2)
  }

  @Test("a POST that hangs is not sent again, and the next ones run elsewhere", arguments: [false, true])
  func posts(isExcused: Bool) {
    var fleet = Fleet()
    fleet.breakNodes("c", with: Self.hang(excused: isExcused))
    let batch = fleet.run(Fleet.host(at: "c", tasks: 9), limit: TaskLimit(concurrency: 1), repeatable: false)
    let hung = fleet.nodes(of: batch).count { $0 == "c" }
    #expect(fleet.nodes(of: batch).count == 9 && fleet.ok(batch) == 9 - hung && hung <= 2)
  }

  @Test("an HTTP error, a truncated body or a flow timeout moves no host", arguments: ["status", "body", "flow"])
  func noEvidence(_ kind: String) {
    var fleet = Fleet()
    var error = Self.hang(kind == "status" ? .httpStatus : .timeout)
    error.hadResponse = kind == "body"
    fleet.breakNodes("c", with: error)
    let batch = fleet.run(
      Fleet.host(at: "c", tasks: 1), type: kind == "flow" ? "flow" : "http", limit: TaskLimit(concurrency: 9))
    #expect(fleet.nodes(of: batch) == ["c", "c", "c"])
  }

  @Test("a node that gets other responses keeps a host that hangs, even for retries")
  func workingNode() {
    var fleet = Fleet()
    let slow = Fleet.host(at: "c", tasks: 1)
    let batch = fleet.submit(slow)
    while fleet.driver.ended[batch] == nil {
      let shard = fleet.driver.open.first { $0.batch == batch }
      _ = fleet.submit(Fleet.hosts(0..<20))
      fleet.driver.pass(.milliseconds(20))
      for other in fleet.driver.open where other.batch != batch { fleet.driver.complete(other) }
      guard let shard else { continue }
      #expect(shard.node == "c")
      fleet.driver.fail(shard, index: 0)
      fleet.driver.end(shard, .finished)
    }
  }

  @Test("hosts that hang for all nodes get no free attempt, and no node is blamed")
  func hangingHosts() {
    var fleet = Fleet()
    fleet.breakNodes("a", "b", "c", with: Self.hang())
    let batch = fleet.run(Fleet.hosts(0..<40))
    #expect(fleet.nodes(of: batch).count == 120)
    fleet.breakNodes()
    fleet.run(Fleet.hosts(0..<40))
    #expect(fleet.driver.impairments.isEmpty && fleet.driver.ejections.isEmpty)
  }

  @Test(
    "a URL that hangs has one free attempt, although each gate excuses its first failure", arguments: [false, true])
  func hangingURL(hasTraffic: Bool) {
    var fleet = Fleet()
    let host = Fleet.host(at: "c", tasks: 1)
    let batch = fleet.submit(host, attempts: 4)
    var seen: Set<String> = []
    while fleet.driver.ended[batch] == nil {
      if fleet.driver.open.isEmpty, hasTraffic, !seen.isEmpty {
        fleet.breakNodes()
        _ = fleet.submit(host)
        fleet.step()
      }
      while fleet.driver.open.isEmpty { fleet.driver.wake() }
      // A gate excuses failures only for hosts that it has seen working.
      let node = fleet.driver.open[0].node
      fleet.breakNodes(node, with: Self.hang(excused: seen.insert(node).inserted && (node == "c" || hasTraffic)))
      fleet.step()
    }
    #expect(fleet.nodes(of: batch).count == 5 && seen.count == 2)
  }

  @Test("an outage in which requests hang costs no attempts, and the next node sends one request at a time")
  func outage() {
    var fleet = Fleet()
    fleet.outcome = { node, _ in Self.hang(excused: node == "c") }
    let batch = fleet.submit(Fleet.host(at: "c", tasks: 10), attempts: 1, limit: TaskLimit(concurrency: 4))
    while fleet.driver.now < .zero + .seconds(150) { fleet.step() }
    let trials = fleet.attempts.filter { $0.node != "c" }.map(\.at)
    #expect(trials.count == 3 && zip(trials, trials.dropFirst()).allSatisfy { $1 - $0 >= .seconds(60) })
    fleet.breakNodes()
    fleet.finish(batch)
    #expect(fleet.ok(batch) == 10)
  }

  @Test("a node is impaired after hangs on five hosts that respond elsewhere, until a response", arguments: [4, 5])
  func problem(hosts: Int) {
    var fleet = Fleet()
    let own = Fleet.hosts(at: "c", count: hosts + 1)
    fleet.breakNodes("c", with: Self.hang())
    fleet.run(Array(own.dropLast()) + own.dropLast())
    let nodes = fleet.driver.scheduler.impairedNodes
    #expect(nodes.map(\.name) == (hosts == 5 ? ["c"] : []) && fleet.driver.impairments == nodes.map(\.name))
    #expect(nodes.allSatisfy { $0.problem.text.contains("(timeout: shop.test: no route)") })
    fleet.breakNodes()
    fleet.driver.pass(.seconds(5))
    let batch = fleet.run([own[hosts]])
    #expect(fleet.nodes(of: batch) == ["c"] && fleet.driver.scheduler.impairedNodes.isEmpty)
  }

  @Test("a node gets only probes after five hangs on a host that responds elsewhere", arguments: [4, 5])
  func suspension(hangs: Int) {
    var fleet = Fleet()
    let posts = Fleet.host(at: "c", tasks: 20)
    fleet.breakNodes("c", with: Self.hang())
    fleet.run(Array(posts.prefix(hangs)), repeatable: false)
    fleet.run(posts, repeatable: false)
    #expect(fleet.driver.impairments.isEmpty)
    // Waits until the host is assigned to its original node again.
    fleet.driver.pass(.seconds(90))
    let batch = fleet.run(posts, repeatable: false)
    #expect(fleet.ok(batch) == (hangs == 5 ? 19 : 0) && fleet.nodes(of: batch).count == 20)
    guard hangs == 5 else { return }
    #expect(fleet.driver.impairments == ["c"] && fleet.driver.ejections.isEmpty)
    #expect(fleet.driver.scheduler.impairedNodes.map(\.codes) == [[.timeout]])

    let others = fleet.run(Array(repeating: nil, count: 30), type: "echo")
    #expect(fleet.nodes(of: others).contains("c"))

    fleet.breakNodes()
    fleet.driver.pass(.seconds(90))
    fleet.run(Array(posts.prefix(1)))
    let after = fleet.run(posts)
    #expect(Set(fleet.nodes(of: after)) == ["c"] && fleet.driver.scheduler.impairedNodes.isEmpty)
  }

  @Test("a probe that hits a dead host does not mark a node whose requests hung as impaired")
  func deadLink() {
    var fleet = Fleet()
    let slow = Fleet.host(at: "c", tasks: 6)
    fleet.breakNodes("c", with: Self.hang())
    fleet.run(slow)
    fleet.run(slow)
    fleet.driver.pass(.seconds(2))
    fleet.breakNodes("a", "b", "c")
    let batch = fleet.run(Fleet.host(at: "a", tasks: 1), attempts: 1)
    #expect(fleet.nodes(of: batch) == ["c"] && fleet.driver.impairments.isEmpty)
  }

  @Test("a node on which five hosts hang is reported as impaired even if no more nodes can be suspended")
  func namedWithoutSuspension() {
    var fleet = Fleet()
    fleet.breakNodes("b", "c", with: Self.hang())
    fleet.run(Fleet.hosts(0..<90))
    let problems = fleet.driver.scheduler.impairedNodes.map(\.problem.text)
    #expect(problems.count == 2 && problems.count { $0.contains("It is suspended") } == 1)
  }
}
