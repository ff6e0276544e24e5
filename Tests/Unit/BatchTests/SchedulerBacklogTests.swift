import Batch
import Clockwork
import Messages
import Testing

/// Tests tasks that need a worker process or a connection, when a node has fewer of those than its task capacity. A
/// held task is one that a node has received but not started.
@Suite struct SchedulerBacklogTests {
  private func report(_ name: String, _ processes: Int) -> Scheduler.Input {
    .node(NodeReport(name: name, capacity: 1000, taskTypes: ["w", "echo"], workerSlots: ["w": processes]))
  }

  /// Finishes the first task in flight after 300 ms.
  private func endOne(_ driver: inout Driver) throws {
    driver.now += .milliseconds(300)
    let shard = try #require(driver.open.first)
    let index = Int(shard.entries[0].index)
    if shard.entries.count == 1 {
      driver.take(.attempts(shard.id, [AttemptResult(index: index, outcome: .ok([]), durationMilliseconds: 300)]))
      driver.end(shard, .finished)
    } else {
      driver.take(.attempts(shard.id, [AttemptResult(index: index, outcome: .ok([]), durationMilliseconds: 300)]))
      driver.open[0] = Shard(id: shard.id, node: shard.node, batch: shard.batch, entries: Array(shard.entries[1...]))
    }
  }

  private func inFlight(_ driver: Driver, on node: String) -> Int {
    driver.open.filter { $0.node == node }.map(\.entries.count).reduce(0, +)
  }

  @Test("a node gets only tasks that its workers can start soon, so the others can be overtaken or go elsewhere")
  func soon() throws {
    var driver = Driver()
    driver.take(report("small", 1))
    let long = driver.batch(of: 60, type: "w")
    #expect(inFlight(driver, on: "small") == 2)
    for _ in 0..<10 { try endOne(&driver) }
    #expect(inFlight(driver, on: "small") == 2)
    let urgent = driver.batch(of: 1, type: "w", priority: 100)
    for _ in 0..<4 { try endOne(&driver) }
    #expect(driver.ended[urgent] != nil && driver.ended[long] == nil)
    driver.take(report("large", 8))
    #expect(inFlight(driver, on: "large") > 8 && inFlight(driver, on: "small") == 2)
  }

  @Test("short tasks are sent in bulk to keep workers busy, and other task types can use the node's full capacity")
  func short() throws {
    var driver = Driver()
    driver.take(report("a", 2))
    _ = driver.batch(of: 2000, type: "w")
    for _ in 0..<20 {
      guard let shard = driver.open.first else { break }
      driver.now += .milliseconds(5)
      driver.complete(shard)
    }
    #expect(inFlight(driver, on: "a") > 100)
    let other = driver.batch(of: 500)
    #expect(driver.sent(of: other) > 400)
  }

  /// Returns the recalled tasks to the scheduler unstarted, as a node would.
  ///
  /// - Returns: the number of tasks.
  private func handBack(_ driver: inout Driver) -> Int {
    var number = 0
    while let (id, indexes) = driver.recalled.popFirst() {
      number += indexes.count
      for index in indexes {
        let error = AttemptError(
          code: .rejected, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: false, hasBegun: false)
        driver.take(.attempts(id, [AttemptResult(index: index, outcome: .error(error))]))
      }
    }
    return number
  }

  @Test("tasks that wait for a worker are moved only when another node has a free worker")
  func elsewhere() throws {
    var driver = Driver()
    driver.take(report("small", 4))
    _ = driver.batch(of: 8, type: "w")
    let shard = try #require(driver.open.first)
    #expect(shard.entries.count == 8)
    driver.take(.held(shard.id, [4, 5, 6, 7]))
    driver.pass(.seconds(2))
    #expect(driver.recalled.isEmpty)
    driver.take(report("large", 3))
    driver.pass(.seconds(1))
    #expect(driver.recalled[shard.id] == [6, 5, 4])
    #expect(handBack(&driver) == 3)
    #expect(inFlight(driver, on: "large") == 3)
    // The recall does not count as a failure of the node, and the remaining held task stays there.
    driver.pass(.seconds(5))
    #expect(driver.recalled.isEmpty && driver.failed.isEmpty)
    driver.take(
      .attempts(shard.id, [0, 1].map { AttemptResult(index: $0, outcome: .ok([]), durationMilliseconds: 1) }))
    _ = driver.batch(of: 8, type: "w")
    #expect(inFlight(driver, on: "small") > 8)
  }

  @Test("a held task with a key stays on the node that runs that key's tasks")
  func keyedWait() throws {
    var driver = Driver()
    driver.take(report("small", 1))
    _ = driver.batch(of: 2, type: "w", key: "account")
    let shard = try #require(driver.open.first)
    driver.take(.held(shard.id, [1]))
    driver.take(report("large", 3))
    driver.pass(.seconds(2))
    #expect(driver.recalled.isEmpty)
  }

  @Test("slow tasks that follow quick ones are recalled even if no other node is free, and can be overtaken")
  func slowAfterQuick() throws {
    var driver = Driver()
    driver.take(report("a", 2))
    _ = driver.batch(of: 300, type: "w")
    driver.drain()
    let slow = driver.batch(of: 150, type: "w", key: "account")
    #expect(inFlight(driver, on: "a") == 150)
    for shard in driver.open {
      driver.take(.held(shard.id, shard.entries.filter { $0.index > 1 }.map { HeldTask(index: Int($0.index)) }))
    }
    driver.pass(.milliseconds(600))
    #expect(handBack(&driver) >= 146)
    let urgent = driver.batch(of: 1, type: "w", priority: 100)
    let first = try #require(driver.open.first)
    driver.take(
      .attempts(first.id, [0, 1].map { AttemptResult(index: $0, outcome: .ok([]), durationMilliseconds: 600) }))
    #expect(driver.open.contains { $0.batch == urgent } && driver.ended[slow] == nil && driver.failed.isEmpty)
  }

  @Test("held tasks are recalled when their key's server sends Retry-After, and are not sent again until it expires")
  func pausedWhileHeld() throws {
    var driver = Driver()
    driver.take(report("a", 2))
    _ = driver.batch(of: 4, type: "w", key: "shop")
    let shard = try #require(driver.open.first)
    driver.take(.held(shard.id, [2, 3]))
    let error = AttemptError(
      code: .httpStatus, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: false, retryAfter: .seconds(30))
    driver.take(.attempts(shard.id, [AttemptResult(index: 0, outcome: .error(error))]))
    driver.pass(.milliseconds(300))
    #expect(handBack(&driver) == 2)
    driver.pass(.seconds(29))
    #expect(driver.open.count == 1)
    driver.pass(.seconds(1))
    #expect(driver.open.dropFirst().flatMap(\.entries).map(\.index) == [2, 3])
  }

  /// Adds a node with ten connections per host, and a batch of 100 non-repeatable flows.
  private func flows(_ driver: inout Driver) -> UUIDv7 {
    var report = NodeReport(name: "a", capacity: 1000, taskTypes: ["flow"])
    report.connectionsPerHost = 10
    driver.take(.node(report))
    return driver.batch { table in
      for _ in 0..<100 { table.append(TaskTraits(NodeConstraint(type: "flow"), host: 7), repeatable: false) }
    }
  }

  @Test("a node gets no more flows than it has connections, until it reports that they have started")
  func flowsBegin() throws {
    var driver = Driver()
    let id = flows(&driver)
    var sent = inFlight(driver, on: "a")
    #expect((3...10).contains(sent))
    let first = try #require(driver.open.first)
    // All but two have begun.
    driver.take(.held(first.id, first.entries.suffix(2).map { HeldTask(index: Int($0.index)) }))
    #expect(inFlight(driver, on: "a") > sent && inFlight(driver, on: "a") <= sent + 10)
    sent = inFlight(driver, on: "a")
    driver.take(.held(first.id, []))
    #expect(inFlight(driver, on: "a") > sent)
    for _ in 0..<200 {
      for shard in driver.open { driver.take(.held(shard.id, [])) }
    }
    #expect(inFlight(driver, on: "a") == 100)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 100)
  }

  @Test("a node that never reports starts is assumed to have started its flows after a while")
  func silentFlows() {
    var driver = Driver()
    let id = flows(&driver)
    driver.pass(.seconds(20))
    #expect(inFlight(driver, on: "a") == 100)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 100)
  }

  @Test("tasks that a node holds but has not started are shown as queued in the batch's progress")
  func held() {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch(of: 5)
    let shard = driver.open[0]
    driver.take(.held(shard.id, [1, 3]))
    var progress = driver.scheduler.progress(of: id)
    #expect(progress?.counts.running == 3 && progress?.counts.waiting == 2 && progress?.waitingFor == .capacity)
    #expect(driver.scheduler.task(3, of: id)?.state == .queued && driver.scheduler.task(2, of: id)?.state == .running)
    #expect(driver.scheduler.totals.running == 3)
    driver.take(.held(shard.id, [3]))
    driver.take(.attempts(shard.id, [AttemptResult(index: 3, outcome: .ok([]))]))
    progress = driver.scheduler.progress(of: id)
    #expect(progress?.counts.running == 4 && progress?.counts.waiting == 0 && progress?.waitingFor == nil)
    driver.take(.held(shard.id, [99]))
    driver.complete(shard)
    #expect(driver.ended[id]?.counts.ok == 5)
  }

  // MARK: Connections to a host

  private func http(_ driver: inout Driver, host: HostAddress, of count: Int, priority: Int = 0) -> UUIDv7 {
    driver.batch { table in
      for _ in 0..<count {
        table.append(TaskTraits(NodeConstraint(type: "http"), priority: priority, host: host), repeatable: true)
      }
    }
  }

  private func report(connections: Int, _ name: String) -> Scheduler.Input {
    var report = NodeReport(name: name, capacity: 10_000, taskTypes: ["http"])
    report.connectionsPerHost = connections
    return .node(report)
  }

  @Test("a node gets slightly more tasks for a slow host than it has connections, and other hosts' tasks go ahead")
  func slowHost() throws {
    var driver = Driver(acknowledges: false)
    driver.take(report(connections: 100, "a"))
    let slow = http(&driver, host: 7, of: 5_000)
    #expect((100...110).contains(inFlight(driver, on: "a")))
    let quick = http(&driver, host: 9, of: 50)
    #expect(driver.open.filter { $0.batch == quick }.flatMap(\.entries).count == 50)
    for shard in driver.open where shard.batch == quick { driver.complete(shard) }
    #expect(driver.ended[quick] != nil)
    // A node that joins later gets its share, and urgent tasks overtake the others.
    driver.take(report(connections: 100, "b"))
    #expect((100...110).contains(inFlight(driver, on: "b")))
    let urgent = http(&driver, host: 7, of: 10, priority: 100)
    for _ in 0..<40 {
      try endOne(&driver)
      // Each node runs its oldest tasks on its connections, and holds the others.
      var running = ["a": 0, "b": 0]
      for shard in driver.open {
        driver.hold(shard, .connection, started: max(0, 100 - running[shard.node, default: 0]))
        running[shard.node, default: 0] += shard.entries.count
      }
    }
    #expect(driver.open.contains { $0.batch == urgent } || driver.ended[urgent] != nil)
    #expect(driver.ended[slow] == nil && inFlight(driver, on: "a") <= 140)
  }

  @Test("a quick host's tasks keep all connections busy")
  func quickHost() {
    var driver = Driver()
    driver.take(report(connections: 10, "a"))
    _ = http(&driver, host: 7, of: 9_000)
    for _ in 0..<5 {
      guard let shard = driver.open.first else { break }
      driver.now += .milliseconds(5)
      driver.complete(shard)
    }
    #expect(inFlight(driver, on: "a") > 500)
  }

  @Test("saturated hosts do not block the tasks of later hosts, however many are saturated")
  func fullHosts() {
    var driver = Driver()
    driver.take(report(connections: 1, "a"))
    _ = driver.batch { table in
      for index in 0..<1_501 {
        table.append(
          TaskTraits(NodeConstraint(type: "http"), host: HostAddress(integerLiteral: 1 + index / 5)), repeatable: true)
      }
    }
    #expect(driver.open.flatMap(\.entries).contains { $0.index == 1_500 })
  }

  @Test("within one batch, a saturated host does not delay the other hosts")
  func manyHosts() {
    var driver = Driver()
    driver.take(report(connections: 10, "a"))
    let id = driver.batch { table in
      for index in 0..<3_000 {
        table.append(
          TaskTraits(NodeConstraint(type: "http"), host: HostAddress(integerLiteral: index < 1_000 ? 1 : index)),
          repeatable: true)
      }
    }
    #expect(driver.open.flatMap(\.entries).count { $0.index >= 1_000 } > 1_900)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 3_000)
  }
}
