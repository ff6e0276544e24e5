import Batch
import Clockwork
import Messages
import Testing

/// Tests how the scheduler isolates tasks that crash their nodes. A task becomes a suspect when nodes are lost while
/// running it. A trial runs a suspect in a shard of its own.
@Suite struct SchedulerQuarantineTests {
  /// A cluster whose nodes crash and restart whenever they run one of the tasks in `killers`.
  private struct CrashingCluster {
    var driver = Driver()
    let killers: Set<Int>
    private(set) var deaths = 0
    let capacity: Int

    init(_ killers: Set<Int>, nodes: [String], capacity: Int = 100) {
      self.killers = killers
      self.capacity = capacity
      driver.recounts = capacity <= 100
      for name in nodes { driver.node(name, capacity: capacity) }
    }

    /// Runs until all tasks have ended. A shard that contains one of `killers` crashes its node, and other shards
    /// complete. `killsFirst` selects which of the two happens first.
    mutating func run(killsFirst: Bool = true) {
      var steps = 0
      while steps < 20_000 {
        steps += 1
        driver.now += .milliseconds(1)
        let guilty = driver.open.first { $0.entries.contains { killers.contains(Int($0.index)) } }
        let innocent = driver.open.first { $0.entries.allSatisfy { !killers.contains(Int($0.index)) } }
        if let guilty, killsFirst || innocent == nil {
          deaths += 1
          driver.take(.nodeGone(name: guilty.node))
          driver.node(guilty.node, capacity: capacity)
        } else if let innocent {
          driver.complete(innocent)
        } else if !driver.wake() {
          break
        }
      }
      #expect(driver.scheduler.countersAreConsistent())
    }
  }

  private func message(_ end: TaskEnd?) -> String? {
    guard case .failure(.rejected, let message)? = end?.detail else { return nil }
    return message
  }

  @Test("node crashes from before a coordinator restart count, so a suspect runs alone and is rejected after the third")
  func beforeRestart() throws {
    func fill(_ table: inout TaskTable) { for _ in 0..<3 { table.append(type: "echo", repeatable: true) } }
    var before = Driver()
    let first = before.batch(fill)
    for name in ["a", "b"] {
      before.node(name)
      let shard = try #require(before.open.first)
      // One task finishes before the second crash, so that crash does not count against it.
      if name == "b" {
        before.take(
          .attempts(shard.id, [AttemptResult(index: Int(shard.entries[0].index), outcome: .ok([]))]))
      }
      before.take(.nodeGone(name: name))
    }
    let done = try #require(before.ends[first]?.keys.first)
    #expect(before.losses.map(\.node) == ["a", "b"] && before.losses.map(\.indexes.count) == [3, 2])

    var after = Driver(seed: 2)
    after.node("c")
    let id = after.batch { table in
      fill(&table)
      table.restore(done, as: .ok, attempts: 1)
      table.losses = before.losses
    }
    let trial = try #require(after.open.first)
    #expect(after.open.count == 1 && trial.entries.count == 1, "suspects are tried one by one")
    after.take(.nodeGone(name: "c"))
    let guilty = Int(trial.entries[0].index)
    let text = try #require(message(after.ends[id]?[guilty]?.first))
    for node in ["a", "b", "c"] { #expect(text.contains("\(node) ("), "\(text)") }
    after.node("d")
    while let shard = after.open.first { after.complete(shard) }
    #expect(after.ended[id]?.counts.ok == 2 && after.ended[id]?.counts.error == 1)
  }

  @Test("a task that crashes three nodes is rejected with a list of them, and is not sent to a fourth")
  func threeNodes() throws {
    var driver = Driver()
    for name in ["a", "b", "c", "d"] { driver.node(name) }
    let id = driver.batch(of: 1)
    var nodes: [String] = []
    while let shard = driver.open.first {
      nodes.append(shard.node)
      driver.now += .seconds(10)
      driver.take(.nodeGone(name: shard.node))
    }
    #expect(nodes.count == 3 && Set(nodes).count == 3)
    #expect(driver.ends[id]?[0]?.map(\.status) == [.error])
    let text = try #require(message(driver.ends[id]?[0]?.first))
    for (node, seconds) in zip(nodes, [20, 10, 0]) { #expect(text.contains("\(node) (\(seconds).0 s ago)"), "\(text)") }
    #expect(driver.failed.map(\.node) == Array(nodes.prefix(2)))
    #expect(driver.ended[id]?.counts.error == 1)
  }

  @Test(
    "in a small batch, a crashing task costs three nodes, or four if other tasks are suspects, and the others succeed",
    arguments: [["a"], ["a", "b"], ["a", "b", "c", "d", "e"]])
  func bystanders(nodes: [String]) {
    for killsFirst in [true, false] {
      var world = CrashingCluster([17], nodes: nodes)
      let id = world.driver.batch(of: 60)
      world.run(killsFirst: killsFirst)
      #expect(world.driver.ended[id]?.counts.ok == 59)
      #expect(world.driver.status(id, 17) == .error)
      #expect(world.deaths == 3 || killsFirst && nodes.count > 1 && world.deaths == 4, "\(killsFirst): \(world.deaths)")
    }
  }

  @Test("a crashing task among thousands is found within five node crashes")
  func manyBystanders() {
    var world = CrashingCluster([4_321], nodes: ["a", "b"], capacity: 5_000)
    let id = world.driver.batch(of: 8_000)
    world.run()
    #expect(world.driver.ended[id]?.counts.ok == 7_999)
    #expect(world.driver.status(id, 4_321) == .error && world.deaths <= 5, "\(world.deaths)")
  }

  @Test("several crashing tasks in one batch are all found")
  func severalGuilty() {
    var world = CrashingCluster([3, 30, 31], nodes: ["a", "b", "c"])
    let id = world.driver.batch(of: 50)
    world.run()
    #expect(world.driver.ended[id]?.counts.ok == 47 && world.driver.ended[id]?.counts.error == 3)
    #expect(world.deaths <= 9, "\(world.deaths)")
  }

  @Test("a thousand tasks succeed although all their nodes fail three times for unrelated reasons")
  func powerFailures() {
    var driver = Driver()
    driver.recounts = false
    for name in ["a", "b"] { driver.node(name, capacity: 500) }
    let id = driver.batch(of: 1_000)
    for _ in 0..<3 {
      driver.now += .seconds(1)
      driver.fail(nodes: ["a", "b"], capacity: 500)
    }
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 1_000)
  }

  @Test("each node runs one suspect at a time in a shard of its own, while other tasks keep running")
  func trials() {
    var driver = Driver()
    for name in ["a", "b"] { driver.node(name) }
    let id = driver.batch(of: 10)
    for _ in 0..<2 {
      driver.fail(nodes: ["a", "b"], capacity: 100)
    }
    #expect(driver.open.map(\.entries.count) == [1, 1] && Set(driver.open.map(\.node)) == ["a", "b"])
    #expect(driver.scheduler.progress(of: id)?.waitingFor == .capacity)
    let other = driver.batch(of: 20)
    #expect(driver.scheduler.progress(of: other)?.counts.running == 20)
    // The suspects must still finish after a node refuses one of their trials.
    let trial = driver.open[0]
    driver.end(trial, .refused(retryAfter: .milliseconds(10)))
    driver.drain()
    driver.pass(.seconds(1))
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 10 && driver.ended[other]?.counts.ok == 20)
  }

  @Test("repeated broken connections to a node count as one crash, unless the node was unreachable in between")
  func lives() {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch(of: 1)
    for _ in 0..<6 {
      driver.end(driver.open[0], .broken)
      while driver.open.isEmpty, driver.wake() {}
    }
    #expect(driver.status(id, 0) == nil)
    for _ in 0..<2 {
      driver.end(driver.open[0], .broken)
      while driver.open.isEmpty, driver.wake() {}
      driver.end(driver.open[0], .notSent)
      while driver.open.isEmpty, driver.wake() {}
    }
    driver.end(driver.open[0], .broken)
    #expect(driver.status(id, 0) == .error)
    #expect(message(driver.ends[id]?[0]?.first)?.hasPrefix("3 nodes") == true)
  }

  @Test("each dead process counts as a crash, even if the node restarts immediately")
  func quickRestarts() {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch(of: 1)
    var deaths = 0
    while deaths < 10, let shard = driver.open.first {
      deaths += 1
      driver.end(shard, .died)
      while driver.open.isEmpty, driver.wake() {}
    }
    #expect(deaths == 3 && message(driver.ends[id]?[0]?.first) != nil)
  }

  @Test("all shards of one dead process count as a single crash")
  func oneDeath() {
    var driver = Driver()
    driver.node("a", capacity: 200)
    let first = driver.batch(of: 1)
    let second = driver.batch(of: 1)
    for _ in 0..<2 {
      let shards = driver.open
      for shard in shards { driver.end(shard, .died) }
      while driver.open.count < 2, driver.wake() {}
    }
    // Each task has seen only two crashes, so neither is rejected and the trials begin.
    #expect(driver.status(first, 0) == nil && driver.status(second, 0) == nil && !driver.open.isEmpty)
  }

  @Test("suspects obey their key's limit, wait for a node with their type, and are cancelled with their batch")
  func limitsAndCancel() {
    var driver = Driver()
    for name in ["a", "b", "c"] { driver.node(name) }
    let id = driver.batch(of: 3, key: "k", limit: TaskLimit(concurrency: 1))
    for _ in 0..<2 {
      driver.take(.nodeGone(name: driver.open[0].node))
    }
    // One task runs, and one waits at a gate.
    #expect(driver.sent() == 2)
    for name in ["a", "b", "c"] { driver.node(name) }
    #expect(driver.sent() == 2)
    let shard = driver.open[0]
    driver.take(.attempts(shard.id, [AttemptResult(index: Int(shard.entries[0].index), outcome: .ok([]))]))
    driver.end(shard, .finished)
    driver.take(.cancel(id))
    for shard in driver.open {
      let ends = shard.entries.map { AttemptResult(index: Int($0.index), outcome: .cancelled(mayHaveActed: true)) }
      driver.take(.attempts(shard.id, ends))
      driver.end(shard, .finished)
    }
    #expect(driver.ended[id]?.counts.total == 3 && driver.ended[id]?.counts.ok == 1)
    let rare = driver.batch(of: 1, type: "rare")
    for _ in 0..<2 {
      driver.node("r", types: ["rare"])
      driver.take(.nodeGone(name: "r"))
    }
    #expect(driver.open.isEmpty && driver.scheduler.progress(of: rare)?.waitingFor == .taskType)
    driver.node("r", types: ["rare"])
    driver.drain()
    #expect(driver.ended[rare]?.counts.ok == 1)
  }

  @Test("a non-repeatable task ends as unknown when its node is lost, and a suspect is never hedged")
  func noCopies() {
    var driver = Driver()
    for name in ["a", "b", "c"] { driver.node(name) }
    let once = driver.batch(of: 1, repeatable: false)
    driver.take(.nodeGone(name: driver.open[0].node))
    #expect(driver.status(once, 0) == .unknown)
    let id = driver.batch(of: 30)
    let lost = driver.open[0]
    driver.take(.nodeGone(name: lost.node))
    let index = Int(lost.entries[0].index)
    driver.now += .milliseconds(10)
    for shard in driver.open {
      driver.take(
        .attempts(
          shard.id,
          shard.entries.filter { Int($0.index) != index }.map { AttemptResult(index: Int($0.index), outcome: .ok([])) })
      )
    }
    driver.pass(.seconds(60))
    #expect(driver.scheduler.progress(of: id)?.counts.running == 1 && driver.scheduler.progress(of: id)?.hedged == 0)
  }
}

extension Driver {
  /// Makes all of `nodes` become suspect, leave the cluster, and rejoin.
  fileprivate mutating func fail(nodes: [String], capacity: Int) {
    for name in nodes { node(name, .suspect, capacity: capacity) }
    for name in nodes { take(.nodeGone(name: name)) }
    for name in nodes { node(name, capacity: capacity) }
  }
}
