import Clockwork
import Messages
import Testing

@testable import Batch

@Suite struct SchedulerFleetTests {
  private static func fleet(of size: Int, capacity: Int = 10_000) -> Driver {
    var driver = Driver()
    driver.recounts = false
    for number in 0..<size { driver.httpNode("n\(number)", capacity: capacity) }
    return driver
  }

  /// Submits one task for each host, and lets the first dispatch round finish, which may take several inputs.
  private static func submit(hosts: [Int], to driver: inout Driver) -> UUIDv7 {
    defer { driver.pass(.microseconds(1)) }
    return driver.batch { table in
      for host in hosts {
        let traits = TaskTraits(NodeConstraint(type: "http"), host: HostAddress(integerLiteral: host))
        table.append(traits, attempts: 1, repeatable: true)
      }
    }
  }

  /// The host's home (its preferred node), chosen by rendezvous hashing as in every release.
  private static func home(of host: Int, among nodes: some Sequence<Int>) -> String? {
    let key = HostAddress(integerLiteral: host).key
    return nodes.map { "n\($0)" }.max {
      key.score(ofNodeWithSeed: TaskKey($0.utf8).hash) < key.score(ofNodeWithSeed: TaskKey($1.utf8).hash)
    }
  }

  @Test("a host keeps its home node in a large fleet, and moves only while that node is unavailable")
  func homes() {
    var driver = Self.fleet(of: 70)
    func expectHomes(among nodes: [Int]) {
      _ = Self.submit(hosts: Array(0..<200), to: &driver)
      #expect(driver.sent() == 200)
      for shard in driver.open {
        #expect(shard.entries.allSatisfy { Self.home(of: Int($0.index), among: nodes) == shard.node })
      }
      driver.drain()
    }
    expectHomes(among: Array(0..<70))
    for number in 0..<10 { driver.take(.nodeGone(name: "n\(number)")) }
    for number in 10..<20 {
      var report = driver.httpReport("n\(number)")
      report.availability = .suspect
      driver.take(.node(report))
    }
    expectHomes(among: Array(20..<70))
    for number in Array(0..<20) + Array(70..<90) { driver.httpNode("n\(number)") }
    expectHomes(among: Array(0..<90))
  }

  @Test("a batch that is routed in slices still gives each node of a large fleet one shard")
  func slices() {
    var driver = Self.fleet(of: 200)
    let count = SchedulerLimits.routingSlice(nodes: 200) * 2
    _ = Self.submit(hosts: Array(0..<count), to: &driver)
    driver.pass(SchedulerLimits.routingGap * 3)
    #expect(driver.sent() == count)
    #expect(driver.open.count == 200)
  }

  @Test("one input sends a bounded number of shards, and the nodes still get even shares")
  func bounded() {
    var driver = Self.fleet(of: 300)
    let id = driver.batch(of: 3_000)
    #expect(driver.open.count == SchedulerLimits.maxShardsPerInput)
    driver.pass(.microseconds(1))
    #expect(driver.open.count == 300 && driver.open.allSatisfy { $0.entries.count == 10 })
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 3_000)
  }

  @Test("tasks that are added during a dispatch round are sent in that round")
  func addedMeanwhile() {
    var driver = Self.fleet(of: 300)
    let id = driver.batch { table in
      table.isOpen = true
      for _ in 0..<300 { table.append(type: "echo", repeatable: true) }
    }
    var part = TaskTable()
    for _ in 0..<600 { part.append(type: "echo", repeatable: true) }
    driver.take(.tasksAdded(id, part))
    driver.pass(.microseconds(1))
    #expect(driver.sent() == 900)
  }

  @Test("a straggler is not hedged with capacity that the remainder of a dispatch round needs")
  func hedgingWaits() {
    var driver = Self.fleet(of: 100, capacity: 1)
    let first = driver.batch(of: 20)
    for shard in driver.open.dropFirst() { driver.complete(shard) }
    driver.take(.held(driver.open[0].id, []))
    driver.now += .seconds(1)
    let second = driver.batch(of: 99)
    driver.pass(.microseconds(1))
    #expect(driver.sent(of: first) == 1 && driver.sent(of: second) == 99)
    driver.complete(driver.open[1])
    driver.httpNode("n0", capacity: 1)
    driver.pass(.seconds(1))
    #expect(driver.sent(of: first) == 2)
  }

  @Test("idle nodes take tasks from a saturated home node, including nodes that have been idle for a long time")
  func relief() {
    var driver = Self.fleet(of: 70, capacity: 20)
    let hosts = (0..<6_000).filter { Self.home(of: $0, among: 0..<70) == "n69" }
    let id = Self.submit(hosts: hosts, to: &driver)
    #expect(hosts.count > 40 && driver.sent() == hosts.count && driver.sent(to: "n69") == 20)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == hosts.count)
  }

  @Test("a saturated fleet stays full until the batch runs out of tasks")
  func saturated() {
    var driver = Self.fleet(of: 70, capacity: 10)
    let id = Self.submit(hosts: Array(0..<2_000), to: &driver)
    while let shard = driver.open.first {
      driver.complete(shard)
      #expect(driver.sent() == min(700, 2_000 - driver.ends[id, default: [:]].count))
    }
    #expect(driver.ended[id]?.counts.ok == 2_000)
  }
}
