import Clockwork
import Messages
import Testing

@testable import Batch

@Suite("The grace period for unreachable nodes") struct GraceTests {
  private static let silence = ShardEvent.ended(.broken(reason: "silence", isRefused: false))
  private static let refusal = ShardEvent.ended(.unsent(reason: "refused", isRefused: true))
  private static let unknownShard = ShardEvent.ended(
    .refused(status: 404, reason: "", retryAfter: nil, historySpan: nil))

  /// Returns a driver whose node `a` runs one shard, with one task for each element of `repeatable`.
  private func running(repeatable: [Bool], grace: Duration = .seconds(60)) -> DispatchDriver {
    var driver = DispatchDriver()
    var table = TaskTable()
    driver.machine.grace = grace
    driver.respond("a")
    for isRepeatable in repeatable { table.append(type: "echo", repeatable: isRepeatable) }
    driver.take(.batchAdded(driver.id(), table))
    driver.deliver()
    return driver
  }

  @Test("when gossip declares a node dead, repeatable tasks move at once and the others get their results later")
  func mixedShard() {
    var driver = running(repeatable: [true, false])
    let first = driver.shards[0]
    driver.respond("b")
    #expect(driver.take(.nodeUnreachable("a")) == ["cancel 1", "read 0 for b"])
    driver.deliver()
    #expect(driver.succeed(0..<1) == ["ended 0"] && driver.pass(.seconds(59)) == [])
    #expect(driver.respond("a") == ["break off", "attach after 0"])
    let results = (0..<2).map { AttemptResult(index: $0, outcome: .ok([])) }
    #expect(driver.take(.shardEvent(first.id, .results(results))) == ["ended 1", "done"] && driver.ends[1] == .ok)
  }

  @Test("a reconnect that hangs at the end of the grace period is replaced by a final one", arguments: [2, 60, 600])
  func lastTry(seconds: Int) {
    for returns in [true, false] {
      var driver = running(repeatable: [false], grace: .seconds(seconds))
      #expect(driver.take(.nodeUnreachable("a")) == [] && driver.receive(Self.silence) == [])
      #expect(driver.pass(.seconds(seconds) - .milliseconds(1)) == ["attach after 0"])
      #expect(driver.pass(.milliseconds(1)) == ["break off", "attach after 0"])
      // The node may have noticed the outage later, and must have stopped the task before it is unknown.
      #expect(driver.pass(GraceLimits.stopMargin - DispatchLimits.lastTryTimeout) == ["break off", "attach after 0"])
      if returns {
        _ = driver.receive(.alive)
        #expect(driver.pass(.seconds(3_600)) == [] && driver.succeed(0..<1) == ["ended 0", "done"])
      } else {
        #expect(driver.pass(DispatchLimits.lastTryTimeout) == ["break off", "a is forgotten", "ended 0", "done"])
      }
      #expect(driver.ends[0] == (returns ? .ok : .unknown))
    }
  }

  @Test("repeatable tasks do not wait for the time that a node needs to stop the others")
  func mixedShardWithoutGossip() {
    var driver = running(repeatable: [true, false])
    driver.respond("b")
    _ = driver.receive(Self.silence)
    #expect(driver.pass(.seconds(60)).contains("read 0 for b") && driver.ends.isEmpty)
  }

  @Test("the coordinator does not wait for a node process that is known to be gone")
  func gone() {
    let proofs: [(inout DispatchDriver) -> Void] = [
      { driver in
        for _ in 0..<DispatchLimits.maxAttachRefusals { _ = driver.receive(Self.refusal) + driver.pass(.seconds(1)) }
      },
      { _ = $0.respond("a", process: 2) + $0.receive(Self.unknownShard) },
      { $0.take(.nodeGone("a")) },
    ]
    for prove in proofs {
      var driver = running(repeatable: [false])
      _ = driver.take(.nodeUnreachable("a")) + driver.receive(Self.silence) + driver.pass(.seconds(1))
      #expect(driver.ends[0] == nil)
      prove(&driver)
      #expect(driver.ends[0] == .unknown && !driver.machine.awaitsReturn(of: "a"))
    }
  }

  @Test("non-repeatable tasks are in transit from their dispatch until their node has acknowledged them")
  func transit() {
    var driver = running(repeatable: [true])
    #expect(driver.batch(of: 1) == ["read 0 for a"] && !driver.machine.hasTasksInTransit)
    _ = driver.batch(of: 1, repeatable: false) + driver.read()
    #expect(driver.take(.full(true)) == [] && driver.machine.hasTasksInTransit)
    #expect(driver.take(.intentRecorded(driver.shards[2].id)) == ["post 0"] && driver.machine.hasTasksInTransit)
    #expect(driver.receive(.accepted(after: nil)) == [] && !driver.machine.hasTasksInTransit)
  }

  @Test("an unreachable node gets no tasks, and batches do not count on its task types")
  func noNewTasks() {
    var driver = running(repeatable: [false])
    driver.take(.nodeUnreachable("a"))
    #expect(driver.batch(of: 1) == [] && driver.machine.scheduler.unmetConstraints.count == 1)
    #expect(driver.respond("a").last == "read 0 for a")
  }

  @Test("a node that returns is asked to cancel the shards that the coordinator abandoned")
  func abandoned() {
    var driver = running(repeatable: [true])
    #expect(driver.take(.nodeUnreachable("a")) == ["a is forgotten", "break off"])
    let effects = driver.respond("a")
    #expect(effects.count == 2 && effects[0].hasPrefix("forget") && effects[1] == "read 0 for a")
    #expect(driver.respond("a") == [])
  }

  @Test("a batch's cancellation is retried throughout the node's outage")
  func cancelled() {
    var driver = running(repeatable: [false])
    driver.take(.nodeUnreachable("a"))
    driver.take(.cancel(driver.shards[0].batch))
    for _ in 0..<110 {
      driver.take(.cancelCompleted(driver.cancellation, isAccepted: false))
      #expect(driver.pass(DispatchLimits.cancelRetryDelay) == ["cancel all"])
    }
    _ = driver.receive(.results([AttemptResult(index: 0, outcome: .cancelled(mayHaveActed: true))]))
    #expect(driver.ends[0] == .cancelled)
  }

  @Test("tasks still run concurrently after any number of network partitions")
  func repeatedCuts() {
    var driver = running(repeatable: [true, true, true])
    for _ in 0..<10 {
      driver.take(.nodeUnreachable("a"))
      #expect(driver.respond("a").last == "read 0 1 2 for a")
      driver.deliver()
    }
    #expect(driver.ends.isEmpty && driver.machine.scheduler.countersAreConsistent())
  }

  @Test("a coordinator that loses its nodes one by one rejects no task, however long it is partitioned")
  func isolatedCoordinator() {
    for outage in [Duration.seconds(30), .seconds(600)] {
      var driver = running(repeatable: [true])
      for name in ["b", "c"] { driver.respond(name) }
      for _ in 0..<3 {
        driver.take(.nodeUnreachable(driver.shards[driver.shards.count - 1].node))
        driver.deliver()
      }
      #expect(Set(driver.shards.map(\.node)).count == 3)
      _ = driver.pass(outage)
      for name in ["a", "b", "c"] { driver.respond(name) }
      driver.deliver()
      #expect(driver.succeed(0..<1) == ["ended 0", "done"] && driver.ends[0] == .ok)
    }
  }

  @Test("a task that takes three machines down is rejected when the last one's grace period ends")
  func machineKiller() {
    var driver = running(repeatable: [true])
    for name in ["b", "c", "d"] { driver.respond(name) }
    for _ in 0..<3 {
      driver.take(.nodeUnreachable(driver.shards[driver.shards.count - 1].node))
      driver.deliver()
    }
    _ = driver.pass(.seconds(60))
    #expect(driver.ends[0] == nil)
    _ = driver.pass(DispatchLimits.lastTryTimeout)
    #expect(driver.ends[0] == .error && driver.shards.count == 3)
  }

  @Test("a node's restart counts against its task, even if the new process reports before the shard is found lost")
  func processKiller() {
    var driver = running(repeatable: [true])
    for process: UInt64 in 2...4 {
      #expect(driver.ends[0] == nil)
      _ = driver.receive(Self.silence) + driver.respond("a", process: process) + driver.pass(.milliseconds(100))
      _ = driver.receive(Self.unknownShard) + driver.respond("a", process: process) + driver.pass(.seconds(5))
      driver.deliver()
    }
    #expect(driver.ends[0] == .error && driver.shards.count == 3)
  }

  @Test("a restarted coordinator applies the journal's retractions of node losses, and retracts further false losses")
  func durableRetraction() {
    func fill(_ table: inout TaskTable) { for _ in 0..<3 { table.append(type: "echo", repeatable: true) } }
    var before = Driver()
    _ = before.batch(fill)
    for name in ["a", "b"] {
      before.take(.node(NodeReport(name, process: 7)))
      before.take(.nodeGone(name: name))
    }
    let unretracted = before.losses
    before.take(.node(NodeReport("a", process: 7)))
    #expect(before.sent() == 3 && before.losses.count == 3)

    func restart(with losses: [NodeLossReport]) -> Driver {
      var after = Driver(seed: 2)
      after.node("c")
      _ = after.batch { table in
        fill(&table)
        table.losses = losses
      }
      return after
    }
    #expect(restart(with: before.losses).sent() == 3)
    var after = restart(with: unretracted)
    after.take(.node(NodeReport("a", process: 8, taskTypes: [])))
    #expect(after.sent() == 1)
    after.take(.node(NodeReport("b", process: 7, taskTypes: [])))
    #expect(after.sent() == 3)
  }
}

extension NodeReport {
  fileprivate init(_ name: String, process: UInt64, taskTypes: [String] = ["echo"]) {
    self.init(name: name, capacity: 100, taskTypes: taskTypes)
    self.process = process
  }
}

extension DispatchDriver {
  @discardableResult
  fileprivate mutating func respond(_ node: String, process: UInt64 = 1) -> [String] {
    take(.node(NodeReport(node, process: process)))
  }

  /// Delivers the latest shard to its node, unless the shard was already delivered.
  fileprivate mutating func deliver() {
    guard let shard = shards.last, machine.awaitsTasks(of: shard.id) else { return }
    _ = read() + take(.intentRecorded(shard.id)) + receive(.accepted(after: nil))
  }
}
