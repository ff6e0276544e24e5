import Batch
import Clockwork
import Messages
import Seeds
import Testing

/// Tests changes to the priority and limits of running batches.
@Suite struct SchedulerChangeTests {
  @Test("a new priority takes effect at once, and also applies to tasks that are added later")
  func priority() {
    var driver = Driver()
    driver.node("a", capacity: 1)
    let first = driver.batch(of: 5)
    let second = driver.batch { table in
      table.isOpen = true
      for _ in 0..<5 { table.append(type: "echo", repeatable: true, priority: -50) }
    }
    driver.take(.change(second, BatchChange(priority: 100)))
    var part = TaskTable()
    for _ in 0..<5 { part.append(type: "echo", repeatable: true, priority: -50) }
    driver.take(.tasksAdded(second, part))
    var order: [UUIDv7] = []
    while let shard = driver.open.first {
      order.append(shard.batch)
      driver.complete(shard)
    }
    // The second batch's share is a thousand times as large as the first batch's.
    #expect(order.prefix(12).count { $0 == second } >= 10)
    #expect(driver.ended[first]?.counts.ok == 5)
  }

  @Test("tasks that are already running count toward a new limit, and a removed limit delays no task")
  func limits() {
    var driver = Driver()
    driver.node("a", capacity: 4)
    // At a low start rate, no non-repeatable task is sent ahead of a free slot.
    let id = driver.batch(of: 20, key: "shop", repeatable: false)
    #expect(driver.sent() == 4)
    driver.pass(.seconds(1))
    driver.take(.change(id, BatchChange(limits: ["shop": TaskLimit(concurrency: 2)])))
    let running = driver.open.flatMap { shard in shard.entries.map { (shard: shard.id, index: Int($0.index)) } }
    let newTaskCounts = running.map { shard, index in
      driver.take(.attempts(shard, [AttemptResult(index: index, outcome: .ok([]))])).flatMap(\.entries).count
    }
    #expect(newTaskCounts == [0, 0, 1, 1])
    for shard in driver.open where running.contains(where: { $0.shard == shard.id }) { driver.end(shard, .finished) }
    #expect(driver.scheduler.queuePosition(of: 19, in: id)?.limit.concurrency == 2)
    #expect(driver.scheduler.lastThrottledTask(of: id) == 19)
    #expect(driver.scheduler.unknownKeys(among: ["shop", "shpo"], in: id) == ["shpo"])
    driver.take(.change(id, BatchChange(limits: ["shop": TaskLimit()])))
    #expect(driver.open.reduce(0) { $0 + $1.entries.count } == 4)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 20)
  }

  @Test(
    "all keyed tasks finish despite random pauses, priority changes, limit changes and draining nodes",
    arguments: Seeds.of(0..<40))
  func changesAmongKeys(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var driver = Driver()
    driver.node("a", capacity: 3)
    let batches = (0..<3).map { _ in
      driver.batch { table in
        for index in 0..<60 {
          let key = TaskKey("k\(index % 17)".utf8)
          let limit = index % 17 < 4 ? TaskLimit(concurrency: 1) : nil
          table.append(type: "echo", key: key, limit: limit, repeatable: true, priority: index % 3)
        }
      }
    }
    for _ in 0..<80 {
      let batch = batches[Int.random(in: 0..<3, using: &random)]
      switch Int.random(in: 0..<7, using: &random) {
      case 0: driver.take(.pause(batch, true))
      case 1: driver.take(.pause(batch, false))
      case 2: driver.take(.change(batch, BatchChange(priority: Int8.random(in: -100...100, using: &random))))
      case 3:
        let limits = ["k\(Int.random(in: 2..<17, using: &random))": TaskLimit(concurrency: 2), "k1": TaskLimit()]
        driver.take(.change(batch, BatchChange(limits: limits)))
      case 4: driver.node("b", Bool.random(using: &random) ? .open : .draining, capacity: 2)
      default: if let shard = driver.open.randomElement(using: &random) { driver.complete(shard) }
      }
    }
    for batch in batches { driver.take(.pause(batch, false)) }
    driver.node("b", capacity: 2)
    driver.drain()
    for batch in batches { #expect(driver.ended[batch]?.counts.ok == 60) }
  }

  @Test("every waiting task is counted under exactly one reason")
  func waiting() {
    var driver = Driver()
    driver.node("a", capacity: 1)
    let id = driver.batch { table in
      for _ in 0..<3 { table.append(type: "echo", repeatable: true) }
      for _ in 0..<4 {
        table.append(
          type: "echo", key: TaskKey("k".utf8), limit: TaskLimit(ratePerSecond: 0.01), repeatable: true, priority: 1)
      }
      for _ in 0..<2 { table.append(type: "nowhere", repeatable: true) }
    }
    let progress = driver.scheduler.progress(of: id)
    #expect(progress?.waiting.byName == ["capacity": 3, "limit": 3, "task_type": 2])
    driver.take(.pause(id, true))
    #expect(driver.scheduler.progress(of: id)?.waiting.byName == ["paused": 8])
  }
}
