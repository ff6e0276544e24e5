import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

/// Tests the scheduler with tasks that wait on their nodes. The gate is the part of a node that enforces a limit. A
/// held task has reached its node but has not started.
@Suite struct SchedulerGateTests {
  /// Simulates a node that runs the tasks of all shards in order, at `rate` tasks per second.
  ///
  /// - Returns: the shards that were sent.
  private func run(_ driver: inout Driver, rate: Double, until isDone: (Driver) -> Bool) -> [Shard] {
    var shards = [Shard]()
    var queue = ArraySlice<(shard: Shard, index: Int)>()
    for _ in 0..<10_000 where !isDone(driver) {
      while let shard = driver.open.first(where: { open in !shards.contains { $0.id == open.id } }) {
        shards.append(shard)
        queue += shard.entries.map { (shard, Int($0.index)) }
        driver.hold(shard, .limit)
      }
      driver.pass(Duration(secondsClamped: 1 / rate))
      guard let (shard, index) = queue.popFirst() else { continue }
      driver.take(.attempts(shard.id, [AttemptResult(index: index, outcome: .ok([]), durationMilliseconds: 1)]))
      if index == Int(shard.entries.last!.index) { driver.end(shard, .finished) }
    }
    return shards
  }

  @Test(
    "a rate-limited batch needs about one shard a second, stays on one node, and never leaves its gate idle",
    arguments: [TaskLimit(ratePerSecond: 200), TaskLimit(ratePerSecond: 200, concurrency: 2), TaskLimit(isAuto: true)])
  func groups(limit: TaskLimit) {
    var driver = Driver()
    driver.recounts = false
    for name in ["a", "b", "c"] { driver.httpNode(name) }
    let id = driver.fetch(2_000, from: "shop", limit: limit)
    let shards = run(&driver, rate: 200) { $0.ended[id] != nil }
    #expect(driver.ended[id]?.counts.ok == 2_000 && driver.now < .zero + .milliseconds(10_100))
    #expect(shards.count <= 25 && Set(shards.map(\.node)).count == 1, "\(shards.map(\.entries.count))")
    #expect(driver.recalled.isEmpty)
  }

  @Test("few non-repeatable tasks wait at a gate, and none is sent long before a slow rate allows it to start")
  func unrepeatable() {
    var driver = Driver()
    driver.httpNode("a")
    let fast = driver.fetch(500, from: "shop", limit: TaskLimit(ratePerSecond: 20), repeatable: false)
    let slow = driver.fetch(5, from: "bank", limit: TaskLimit(ratePerSecond: 0.1), repeatable: false)
    let narrow = driver.fetch(50, from: "post", limit: TaskLimit(concurrency: 2), repeatable: false)
    for shard in driver.open { driver.hold(shard, .limit, started: shard.batch == narrow ? 2 : 1) }
    driver.pass(.seconds(9))
    #expect(driver.sent(of: fast) <= 8 && driver.sent(of: slow) == 1 && driver.sent(of: narrow) == 2)
    driver.pass(.seconds(1))
    #expect(driver.sent(of: slow) == 2)
  }

  @Test(
    "held tasks stay on their node, and both they and the tasks queued after them show the node's reason",
    arguments: [HoldReason.dns, .hostDown, .connection, .limit])
  func reasons(reason: HoldReason) {
    var driver = Driver()
    driver.httpNode("a", connections: 16)
    let id = driver.fetch(500, from: "shop", limit: reason.isAtGate ? TaskLimit(isAuto: true) : nil)
    for shard in driver.open { driver.hold(shard, reason) }
    let sent = driver.sent()
    driver.pass(.seconds(30))
    let progress = driver.scheduler.progress(of: id)
    #expect(progress?.waiting.byName == [reason.rawValue: 500] && progress?.waitingFor?.name == reason.rawValue)
    #expect([0, 499].allSatisfy { driver.scheduler.task($0, of: id)?.waitingFor?.name == reason.rawValue })
    #expect(driver.sent() == sent && sent <= 17 && driver.recalled.isEmpty && driver.wakeAt == nil)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 500)
  }

  @Test("tasks that wait for DNS are not moved to idle nodes, and do not delay other hosts")
  func silentNames() {
    var driver = Driver()
    driver.recounts = false
    driver.httpNode("a")
    let silent = driver.batch { table in
      for host in 1...3_000 {
        table.append(
          TaskTraits(NodeConstraint(type: "http"), host: HostAddress(integerLiteral: host)), repeatable: true)
      }
    }
    for _ in 0..<3 { for shard in driver.open { driver.hold(shard, .dns) } }
    let sound = driver.fetch(200, from: "sound")
    #expect(driver.sent(of: silent) == 3_000 && driver.sent(of: sound) == 200)
    for name in ["b", "c"] { driver.httpNode(name) }
    driver.pass(.seconds(10))
    #expect(driver.recalled.isEmpty && driver.sent(to: "a") == 3_200)
  }

  @Test("a host's tasks stay on one node until its connections are all in use, and each port has its own connections")
  func affinity() {
    var driver = Driver()
    for name in ["a", "b", "c"] { driver.httpNode(name, connections: 32) }
    for _ in 0..<3 { _ = driver.fetch(10, from: "shop") }
    #expect(Set(driver.open.map(\.node)).count == 1)
    _ = driver.fetch(1_000, from: "shop")
    #expect(["a", "b", "c"].allSatisfy { driver.sent(to: $0) == 34 })
    let other = driver.fetch(10, from: "shop", port: 8080)
    #expect(driver.sent(of: other) == 10)
  }

  @Test("a node gets more tasks for a host if it starts more than its reported connection limit")
  func followsReports() {
    var driver = Driver()
    driver.httpNode("a", connections: 16)
    _ = driver.fetch(100, from: "shop")
    for _ in 0..<20 { driver.take(.held(driver.open.last!.id, [])) }
    #expect(driver.sent() == 37)
  }

  @Test("a fast host's tasks spread to other nodes when its home node has no credit left")
  func bottleneck() {
    var driver = Driver()
    driver.recounts = false
    for name in ["a", "b"] { driver.httpNode(name, connections: 100_000) }
    _ = driver.fetch(20_000, from: "shop")
    #expect(driver.sent(to: "a") > 1_500 && driver.sent(to: "b") > 1_500)
  }

  @Test("very many hosts are routed in slices, and a small batch does not wait for that")
  func manyHosts() {
    var driver = Driver()
    driver.recounts = false
    driver.httpNode("a")
    let large = driver.batch { table in
      for host in 1...30_000 {
        table.append(
          TaskTraits(NodeConstraint(type: "http"), host: HostAddress(integerLiteral: host)), repeatable: true)
      }
    }
    let ledger = driver.scheduler.ledger
    #expect(ledger.batches[ledger.batches.ids[0]].lanes.count { $0.state == .pending } == 20_000)
    let small = driver.fetch(1, from: "shop")
    #expect(driver.sent(of: small) == 1)
    repeat { driver.drain() } while driver.ended[large] == nil && driver.wake()
    #expect(driver.ended[large]?.counts.ok == 30_000)
  }

  @Test("two batches with different rates for one key together are sent at most two seconds ahead of the higher rate")
  func twoRates() {
    var driver = Driver()
    driver.node("a")
    let ids = [10.0, 9].map { driver.batch(of: 200, key: "shop", limit: TaskLimit(ratePerSecond: $0)) }
    while driver.now < .zero + .seconds(10) {
      driver.drain()
      driver.wake()
    }
    let done = ids.map { driver.ends[$0]?.count ?? 0 }
    #expect((100...121).contains(done[0] + done[1]) && done.allSatisfy { $0 > 30 }, "\(done)")
  }

  @Test("a low concurrency limit is not starved by a higher limit on the same key")
  func twoConcurrencies() {
    var driver = Driver()
    driver.httpNode("a")
    let wide = driver.batch(of: 250, key: "shop", limit: TaskLimit(concurrency: 5))
    let narrow = driver.batch(of: 5, key: "shop", limit: TaskLimit(concurrency: 1))
    while driver.ended[narrow] == nil, let shard = driver.open.first { driver.complete(shard) }
    #expect(driver.ended[narrow] != nil && driver.ended[wide] == nil)
  }

  @Test("a batch without keys accepts a first limit for its host")
  func firstLimit() {
    var driver = Driver()
    driver.node("a", capacity: 4, types: ["http"])
    let id = driver.fetch(100, from: "shop")
    #expect(driver.scheduler.unknownKeys(among: ["shop", "shpo"], in: id) == ["shpo"])
    driver.take(.change(id, BatchChange(limits: ["shop": TaskLimit(ratePerSecond: 5)])))
    while driver.now < .zero + .seconds(2) {
      driver.drain()
      driver.wake()
    }
    // Four tasks were sent before the change, and the others at most two seconds ahead of the rate.
    #expect((19...25).contains(driver.ends[id]?.count ?? 0))
  }

  @Test("a failure in a host's outage uses no attempt, but a non-repeatable task that may have acted is not retried")
  func excused() throws {
    var driver = Driver()
    driver.httpNode("a")
    let error = AttemptError(
      code: .httpStatus, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: true, isExcused: true)
    let get = driver.fetch(1, from: "shop", limit: TaskLimit(isAuto: true))
    let post = driver.fetch(1, from: "bank", limit: TaskLimit(isAuto: true), repeatable: false)
    for _ in 0..<5 {
      for shard in driver.open {
        driver.take(.attempts(shard.id, [AttemptResult(index: 0, outcome: .error(error))]))
        driver.end(shard, .finished)
      }
      #expect(driver.scheduler.task(0, of: get)?.waitingFor?.name == "backoff")
      driver.pass(.seconds(1))
    }
    driver.drain()
    #expect(driver.status(get, 0) == .ok && driver.ends[get]?[0]?.first?.attempts == 1)
    #expect(driver.status(post, 0) == .error)
  }

  @Test("a slow rate is journaled, still applies after a restart, and does not delay a batch with a faster rate")
  func slowRate() throws {
    let hourly = TaskLimit(ratePerSecond: 1.0 / 3_600)
    var before = Driver()
    before.httpNode("a")
    _ = before.fetch(3, from: "shop", limit: hourly)
    let pace = try #require(before.pauses.first)
    var kept = StoredPauses()
    kept.add(
      try #require(pace.key), until: Timestamp(milliseconds: pace.until.nanoseconds / 1_000_000),
      interval: pace.interval)
    var writer = JSONWriter()
    writer.object { kept.write(into: &$0) }
    let restored = StoredPauses(try JSONValue.parse(writer.bytes))
    #expect(restored == kept && restored.remainingPauses(at: Timestamp(milliseconds: 0)).isEmpty)

    var driver = Driver()
    driver.httpNode("a")
    for (key, left, interval) in restored.remainingPaces(at: Timestamp(milliseconds: 600_000)) {
      driver.take(.keyPaced(key, remaining: left, interval: interval))
    }
    let id = driver.fetch(2, from: "shop", limit: hourly)
    driver.pass(.seconds(2_990))
    #expect(driver.open.isEmpty && driver.scheduler.progress(of: id)?.waitingFor == .limit)
    let fast = driver.fetch(1, from: "shop", limit: TaskLimit(ratePerSecond: 1))
    #expect(driver.sent(of: fast) == 1)
    driver.pass(.seconds(10))
    #expect(driver.sent(of: id) == 1)
  }

  @Test("a task that never reached a gate does not count against a slow rate")
  func refund() {
    var driver = Driver()
    driver.httpNode("a")
    _ = driver.fetch(2, from: "shop", limit: TaskLimit(ratePerSecond: 0.001))
    driver.end(driver.open[0], .notSent)
    driver.pass(.seconds(1))
    #expect(driver.sent() == 1)
  }

  @Test("a task that is cancelled at a gate has made no attempt")
  func cancelled() throws {
    var driver = Driver()
    driver.httpNode("a")
    let id = driver.fetch(2, from: "shop", limit: TaskLimit(ratePerSecond: 1))
    let shard = try #require(driver.open.first)
    driver.hold(shard, .limit, started: 1)
    driver.take(.cancel(id))
    driver.take(
      .attempts(shard.id, [0, 1].map { AttemptResult(index: $0, outcome: .cancelled(mayHaveActed: $0 == 0)) }))
    #expect([0, 1].map { driver.ends[id]?[$0]?.first?.attempts } == [1, 0])
  }

  @Test("pausing a batch recalls its held tasks at once, as well as tasks that are reported as held later")
  func paused() throws {
    var driver = Driver()
    driver.httpNode("a")
    let id = driver.fetch(3, from: "shop", limit: TaskLimit(ratePerSecond: 1))
    let shard = try #require(driver.open.first)
    driver.take(.held(shard.id, [2]))
    driver.take(.pause(id, true))
    #expect(driver.recalled[shard.id] == [2])
    driver.hold(shard, .limit, started: 1)
    #expect(driver.recalled[shard.id] == [2, 1])
  }

  @Test(
    "a host has one identity, however its URL is written",
    arguments: [
      ("http://Shop.Example/a", "shop.example", 80), ("HTTPS://shop.example?x=1", "shop.example", 443),
      ("http://shop.example:8080#x", "shop.example", 8080), (#"https:\/\/shop.example\/a"#, "shop.example", 443),
      ("http://me:pw@shop.example:81/", "shop.example", 81), ("http://[::1]:82/", "[::1]", 82),
      ("http://BÜCHER.example:83/", "bücher.example", 83),
    ] as [(String, String, UInt16)])
  func identity(url: String, host: String, port: UInt16) throws {
    let spec = try TaskSpec(parsing: Array(#"{"task":"http","args":{"url":"\#(url)"},"key":"@host"}"#.utf8)[...])
    #expect(spec.key == host && spec.traits.host == HostAddress(key: TaskKey(host.utf8), port: port))
  }

  @Test("a flow's host may come from a variable that refers to another, but not from a cycle")
  func flowVariables() throws {
    func key(_ variables: String) -> String? {
      let task = #"{"task":"flow","args":{"vars":\#(variables),"steps":[{"get":"{{cart}}"}]},"key":"@host"}"#
      return try? TaskSpec(parsing: Array(task.utf8)[...]).key
    }
    #expect(key(#"{"shop":"http://shop.example","cart":"{{shop}}/cart"}"#) == "shop.example")
    #expect(key(#"{"a":"{{cart}}{{cart}}{{cart}}","cart":"{{a}}{{a}}{{a}}"}"#) == nil)
  }
}
