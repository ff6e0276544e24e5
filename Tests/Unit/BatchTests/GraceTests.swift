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
  private func running(repeatable: [Bool], grace: Duration = .seconds(60)) -> Desk {
    var (desk, table) = (Desk(), TaskTable())
    desk.machine.grace = grace
    desk.respond("a")
    for isRepeatable in repeatable { table.append(type: "echo", repeatable: isRepeatable) }
    desk.take(.batchAdded(desk.id(), table))
    desk.deliver()
    return desk
  }

  @Test("when gossip declares a node dead, repeatable tasks move at once and the others get their results later")
  func mixedShard() {
    var desk = running(repeatable: [true, false])
    let first = desk.shards[0]
    desk.respond("b")
    #expect(desk.take(.nodeUnreachable("a")) == ["cancel 1", "read 0 for b"])
    desk.deliver()
    #expect(desk.tell(0..<1) == ["ended 0"] && desk.pass(.seconds(59)) == [])
    #expect(desk.respond("a") == ["break off", "attach after 0"])
    let results = (0..<2).map { AttemptResult(index: $0, outcome: .ok([])) }
    #expect(desk.take(.shardEvent(first.id, .results(results))) == ["ended 1", "done"] && desk.ends[1] == .ok)
  }

  @Test("a reconnect that hangs at the end of the grace period is replaced by a final one", arguments: [2, 60, 600])
  func lastTry(seconds: Int) {
    for returns in [true, false] {
      var desk = running(repeatable: [false], grace: .seconds(seconds))
      #expect(desk.take(.nodeUnreachable("a")) == [] && desk.hear(Self.silence) == [])
      #expect(desk.pass(.seconds(seconds) - .milliseconds(1)) == ["attach after 0"])
      #expect(desk.pass(.milliseconds(1)) == ["break off", "attach after 0"])
      if returns {
        _ = desk.hear(.alive)
        #expect(desk.pass(.seconds(3_600)) == [] && desk.tell(0..<1) == ["ended 0", "done"])
      } else {
        #expect(desk.pass(DispatchLimits.lastTryTimeout) == ["break off", "a is forgotten", "ended 0", "done"])
      }
      #expect(desk.ends[0] == (returns ? .ok : .unknown))
    }
  }

  @Test("the coordinator does not wait for a node process that is known to be gone")
  func gone() {
    let proofs: [(inout Desk) -> Void] = [
      { desk in
        for _ in 0..<DispatchLimits.maxAttachRefusals { _ = desk.hear(Self.refusal) + desk.pass(.seconds(1)) }
      },
      { _ = $0.respond("a", process: 2) + $0.hear(Self.unknownShard) },
      { $0.take(.nodeGone("a")) },
    ]
    for prove in proofs {
      var desk = running(repeatable: [false])
      _ = desk.take(.nodeUnreachable("a")) + desk.hear(Self.silence) + desk.pass(.seconds(1))
      #expect(desk.ends[0] == nil)
      prove(&desk)
      #expect(desk.ends[0] == .unknown && !desk.machine.awaitsReturn(of: "a"))
    }
  }

  @Test("non-repeatable tasks are in transit from their dispatch until their node has acknowledged them")
  func transit() {
    var desk = running(repeatable: [true])
    #expect(desk.batch(of: 1) == ["read 0 for a"] && !desk.machine.hasTasksInTransit)
    _ = desk.batch(of: 1, repeatable: false) + desk.read()
    #expect(desk.take(.full(true)) == [] && desk.machine.hasTasksInTransit)
    #expect(desk.take(.intentRecorded(desk.shards[2].id)) == ["post 0"] && desk.machine.hasTasksInTransit)
    #expect(desk.hear(.accepted(after: nil)) == [] && !desk.machine.hasTasksInTransit)
  }

  @Test("an unreachable node gets no tasks, and batches do not count on its task types")
  func noNewTasks() {
    var desk = running(repeatable: [false])
    desk.take(.nodeUnreachable("a"))
    #expect(desk.batch(of: 1) == [] && desk.machine.scheduler.unmetConstraints.count == 1)
    #expect(desk.respond("a").last == "read 0 for a")
  }

  @Test("a node that returns is asked to cancel the shards that the coordinator abandoned")
  func abandoned() {
    var desk = running(repeatable: [true])
    #expect(desk.take(.nodeUnreachable("a")) == ["a is forgotten", "break off"])
    let words = desk.respond("a")
    #expect(words.count == 2 && words[0].hasPrefix("forget") && words[1] == "read 0 for a")
    #expect(desk.respond("a") == [])
  }

  @Test("a batch's cancellation is retried throughout the node's outage")
  func cancelled() {
    var desk = running(repeatable: [false])
    desk.take(.nodeUnreachable("a"))
    desk.take(.cancel(desk.shards[0].batch))
    for _ in 0..<110 {
      desk.take(.cancelCompleted(desk.cancellation, isAccepted: false))
      #expect(desk.pass(DispatchLimits.cancelRetryDelay) == ["cancel all"])
    }
    _ = desk.hear(.results([AttemptResult(index: 0, outcome: .cancelled(mayHaveActed: true))]))
    #expect(desk.ends[0] == .cancelled)
  }

  @Test("tasks still run concurrently after any number of network partitions")
  func repeatedCuts() {
    var desk = running(repeatable: [true, true, true])
    for _ in 0..<10 {
      desk.take(.nodeUnreachable("a"))
      #expect(desk.respond("a").last == "read 0 1 2 for a")
      desk.deliver()
    }
    #expect(desk.ends.isEmpty && desk.machine.scheduler.countersAreConsistent())
  }

  @Test("a coordinator that loses its nodes one by one rejects no task, however long it is partitioned")
  func isolatedCoordinator() {
    for outage in [Duration.seconds(30), .seconds(600)] {
      var desk = running(repeatable: [true])
      for name in ["b", "c"] { desk.respond(name) }
      for _ in 0..<3 {
        desk.take(.nodeUnreachable(desk.shards[desk.shards.count - 1].node))
        desk.deliver()
      }
      #expect(Set(desk.shards.map(\.node)).count == 3)
      _ = desk.pass(outage)
      for name in ["a", "b", "c"] { desk.respond(name) }
      desk.deliver()
      #expect(desk.tell(0..<1) == ["ended 0", "done"] && desk.ends[0] == .ok)
    }
  }

  @Test("a task that takes three machines down is rejected when the last one's grace period ends")
  func machineKiller() {
    var desk = running(repeatable: [true])
    for name in ["b", "c", "d"] { desk.respond(name) }
    for _ in 0..<3 {
      desk.take(.nodeUnreachable(desk.shards[desk.shards.count - 1].node))
      desk.deliver()
    }
    _ = desk.pass(.seconds(60))
    #expect(desk.ends[0] == nil)
    _ = desk.pass(DispatchLimits.lastTryTimeout)
    #expect(desk.ends[0] == .error && desk.shards.count == 3)
  }

  @Test("a node's restart counts against its task, even if the new process reports before the shard is found lost")
  func processKiller() {
    var desk = running(repeatable: [true])
    for process: UInt64 in 2...4 {
      #expect(desk.ends[0] == nil)
      _ = desk.hear(Self.silence) + desk.respond("a", process: process) + desk.pass(.milliseconds(100))
      _ = desk.hear(Self.unknownShard) + desk.respond("a", process: process) + desk.pass(.seconds(5))
      desk.deliver()
    }
    #expect(desk.ends[0] == .error && desk.shards.count == 3)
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

extension Desk {
  @discardableResult
  fileprivate mutating func respond(_ node: String, process: UInt64 = 1) -> [String] {
    take(.node(NodeReport(node, process: process)))
  }

  /// Delivers the latest shard to its node, unless the shard was already delivered.
  fileprivate mutating func deliver() {
    guard let shard = shards.last, machine.awaitsTasks(of: shard.id) else { return }
    _ = read() + take(.intentRecorded(shard.id)) + hear(.accepted(after: nil))
  }
}
