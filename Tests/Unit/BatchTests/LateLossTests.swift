import Batch
import Clockwork
import Messages
import Testing

/// Tests nodes that go down long after their tasks began (late losses). The scheduler suspects a task of crashing the
/// nodes that are lost while it runs, and tests a suspect in a trial, apart from other suspects.
@Suite struct LateLossTests {
  /// Nodes that report every second, and get a new name when they are replaced.
  private struct Fleet {
    var driver = Driver()
    private(set) var processes: [UInt64] = []
    private(set) var deaths = 0
    private var lastProcess: UInt64 = 0

    init(nodes: Int) { for _ in 0..<nodes { add() } }

    mutating func pass(_ seconds: Int) {
      for _ in 0..<seconds {
        driver.now += .seconds(1)
        for process in processes { report(process) }
      }
    }

    mutating func replace(_ node: String? = nil) {
      let name = node ?? driver.open[0].node
      processes.removeAll { "n\($0)" == name }
      deaths += 1
      driver.take(.nodeGone(name: name))
      add()
    }

    mutating func replace(after lifetimes: [Int]) {
      for seconds in lifetimes {
        pass(seconds)
        replace()
      }
    }

    private mutating func add() {
      lastProcess += 1
      processes.append(lastProcess)
      report(lastProcess)
    }

    private mutating func report(_ process: UInt64) {
      var report = NodeReport(name: "n\(process)", capacity: 10_000, taskTypes: ["echo", "http"])
      report.process = process
      driver.take(.node(report))
    }
  }

  private func rejection(_ end: TaskEnd?) -> String? {
    guard case .failure(.rejected, let message)? = end?.detail else { return nil }
    return message
  }

  @Test(
    "long tasks that lose several nodes in a row all run again at once",
    arguments: [[8, 8], [8, 8, 8, 8], [1, 9, 40, 5, 90, 20]])
  func harmless(lifetimes: [Int]) {
    var fleet = Fleet(nodes: 1)
    _ = fleet.driver.batch(of: 60)
    fleet.replace(after: lifetimes)
    #expect(fleet.driver.sent() == 60)
  }

  @Test("a task that keeps running longer than it did before earlier node losses is never rejected")
  func outlived() {
    var fleet = Fleet(nodes: 1)
    let id = fleet.driver.batch(of: 1)
    fleet.replace(after: [4, 4, 4, 4, 4, 10, 10, 10, 10, 25, 25, 25, 25, 60])
    #expect(fleet.driver.status(id, 0) == nil && fleet.driver.sent() == 1)
  }

  @Test("a task that always crashes its node after a while is rejected at the sixth loss")
  func guilty() throws {
    var fleet = Fleet(nodes: 3)
    let id = fleet.driver.batch(of: 1)
    fleet.replace(after: [12, 10, 11, 13, 10, 12])
    let message = try #require(rejection(fleet.driver.ends[id]?[0]?.first))
    #expect(message.hasPrefix("6 nodes") && message.contains("about 12 s into the task"), "\(message)")
  }

  @Test("a task that crashes its node late is found among harmless ones, which all succeed", arguments: [1, 3, 10])
  func bystanders(nodes: Int) {
    var fleet = Fleet(nodes: nodes)
    let id = fleet.driver.batch(of: 60)
    var host = ShardID?.none
    var age = 0
    for _ in 0..<1_000 where fleet.driver.status(id, 17) == nil {
      let shard = fleet.driver.open.first { $0.entries.contains { $0.index == 17 } }
      (host, age) = (shard?.id, shard?.id == host ? age + 1 : 0)
      if let shard, age == 10 { fleet.replace(shard.node) } else { fleet.pass(1) }
    }
    #expect(rejection(fleet.driver.ends[id]?[17]?.first) != nil && fleet.deaths <= 11, "\(fleet.deaths)")
    fleet.driver.drain()
    #expect(fleet.driver.ended[id]?.counts.ok == 59)
  }

  @Test("a trial ends once its suspect has run longer than before its losses, so long suspects do not run serially")
  func survivedTrial() {
    var fleet = Fleet(nodes: 1)
    _ = fleet.driver.batch(of: 10)
    fleet.replace(after: [0, 0])
    #expect(fleet.driver.sent() == 1)
    fleet.pass(2)
    #expect(fleet.driver.sent() == 1)
    fleet.pass(25)
    #expect(fleet.driver.sent() == 10)
  }

  @Test("time spent detecting a silent node or queued on it does not make a loss late", arguments: [false, true])
  func early(isHeld: Bool) {
    var fleet = Fleet(nodes: 1)
    let id = fleet.driver.fetch(1, from: "host")
    for _ in 0..<3 {
      let shard = fleet.driver.open[0]
      if isHeld {
        fleet.driver.hold(shard, .dns)
        fleet.pass(20)
      }
      fleet.driver.hold(shard, .dns, started: 1)
      fleet.pass(1)
      fleet.driver.now += .seconds(15)
      fleet.replace()
    }
    #expect(rejection(fleet.driver.ends[id]?[0]?.first) != nil)
  }

  @Test("late losses stay late after a restart of the coordinator")
  func restart() {
    var before = Fleet(nodes: 1)
    _ = before.driver.batch(of: 60)
    before.replace(after: [8, 8, 8])
    var after = Driver(seed: 2)
    after.node("a")
    _ = after.batch { table in
      for _ in 0..<60 { table.append(type: "echo", repeatable: true) }
      table.losses = before.driver.losses
    }
    #expect(after.sent() == 60)
  }
}
