import Batch
import Clockwork
import Messages
import Testing

/// Tests how nodes are refilled with tasks. One shard costs as much overhead as many tasks, so a node that still has
/// work waits for a large shard. A gate is the part of a node that enforces a host's limit.
@Suite struct RefillTests {
  @Test("hosts with a rate limit share their shards, and no gate runs out of tasks")
  func manyHosts() {
    var driver = Driver()
    driver.recounts = false
    driver.httpNode("a")
    let hosts = 50
    let tasksPerHost = 20
    let id = driver.batch { table in
      for host in 0..<hosts {
        let address = HostAddress(integerLiteral: host)
        let limit = TaskLimit(ratePerSecond: 2, concurrency: 2)
        let traits = TaskTraits(NodeConstraint(type: "http"), key: address.key, limit: limit, host: address)
        for _ in 0..<tasksPerHost { table.append(traits, attempts: 1, repeatable: true) }
      }
    }
    var shards = Set<ShardID>()
    var queues = Array(repeating: [(shard: ShardID, index: Int)](), count: hosts)
    // Each host finishes a task every half second, and no two hosts finish one at the same time.
    for step in 0..<hosts * tasksPerHost {
      for shard in driver.open where shards.insert(shard.id).inserted {
        for entry in shard.entries { queues[Int(entry.index) / tasksPerHost].append((shard.id, Int(entry.index))) }
        driver.hold(shard, .limit)
      }
      guard !queues[step % hosts].isEmpty else { return _ = Issue.record("a gate is idle at \(driver.now)") }
      let (shard, index) = queues[step % hosts].removeFirst()
      driver.take(.attempts(shard, [AttemptResult(index: index, outcome: .ok([]), durationMilliseconds: 1)]))
      driver.pass(.milliseconds(500 / hosts))
    }
    #expect(driver.ends[id]?.count == hosts * tasksPerHost)
    #expect(shards.count <= 30)
  }

  @Test("tasks without a limit do not wait for the refills of a limited batch on their host")
  func unlimitedNeighbor() {
    var driver = Driver()
    driver.httpNode("a", connections: 10)
    _ = driver.fetch(100, from: "shop", limit: TaskLimit(ratePerSecond: 2))
    for shard in driver.open { driver.hold(shard, .limit) }
    let id = driver.fetch(200, from: "shop")
    while let shard = driver.open.first(where: { $0.batch == id }) { driver.complete(shard) }
    #expect(driver.ended[id]?.counts.ok == 200)
  }

  @Test("a saturated node's send window is not split into ever smaller shards, and a small batch is still sent at once")
  func saturatedNode() throws {
    var driver = Driver(acknowledges: false)
    driver.recounts = false
    driver.httpNode("a", capacity: 100_000)
    _ = driver.batch(of: 100_000)
    var sizes = [Int]()
    var random = SplitMix64(seed: 1)
    // The node starts about 8,000 tasks a second, so its send window stays just above the minimum of 256.
    while sizes.count < 200 {
      let shard = try #require(driver.open.first)
      sizes.append(shard.entries.count)
      driver.pass(.microseconds(shard.entries.count * Int.random(in: 80...170, using: &random)))
      driver.hold(shard, .capacity, started: .max)
      // Long task durations keep the scheduler from mistaking the delay for a slow network path.
      let ends = shard.entries.map { AttemptResult(index: Int($0.index), outcome: .ok([]), durationMilliseconds: 1e6) }
      driver.take(.attempts(shard.id, ends))
      driver.end(shard, .finished)
    }
    #expect(sizes.suffix(100).allSatisfy { $0 >= 64 }, "\(sizes)")
    let small = driver.batch(of: 2)
    #expect(driver.sent(of: small) == 2)
  }
}
