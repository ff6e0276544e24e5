import Batch
import Clockwork
import Messages
import Testing

/// The scheduler bounds how many tasks wait at the gates. `HostGateTests` and `LeaseTests` show that the gates then
/// keep to the limit exactly, on one node and on several.
@Suite struct SchedulerLimitTests {
  @Test("across all batches and nodes, a key's tasks are sent at most two seconds ahead of its rate")
  func rate() {
    var driver = Driver()
    driver.node("a")
    driver.node("b")
    let limit = TaskLimit(ratePerSecond: 5)
    let one = driver.batch(of: 20, key: "shop", limit: limit)
    let two = driver.batch(of: 20, key: "shop", limit: limit)
    var starts: [Instant] = []
    while driver.ended.count < 2 {
      while let shard = driver.open.first {
        starts += shard.entries.map { _ in driver.now }
        driver.complete(shard)
      }
      if driver.now == .zero {
        #expect(driver.scheduler.task(19, of: one)?.waitingFor == .limit)
        #expect(driver.scheduler.progress(of: two)?.waitingFor == .limit)
      }
      guard driver.ended.count < 2, driver.wake() else { break }
    }
    #expect(starts.count == 40)
    for (number, sentAt) in starts.enumerated() {
      let lead = .zero + .milliseconds(200 * number) - sentAt
      #expect((.zero ... .seconds(2)).contains(lead), "task \(number)")
    }
  }

  @Test("a low rate limit in one batch does not delay other batches with the same key")
  func slowRate() {
    var driver = Driver()
    driver.node("a")
    let slow = driver.batch(of: 3, key: "shop", limit: TaskLimit(ratePerSecond: 0.000_01))
    driver.drain()
    let fast = driver.batch(of: 20, key: "shop", limit: TaskLimit(ratePerSecond: 10))
    let both = driver.batch(of: 20, key: "shop", limit: TaskLimit(ratePerSecond: 100, concurrency: 1))
    for _ in 0..<200 {
      driver.drain()
      if driver.ended[fast] != nil, driver.ended[both] != nil { break }
      driver.wake()
    }
    #expect(driver.ended[fast]?.counts.ok == 20 && driver.ended[both]?.counts.ok == 20)
    #expect(driver.now <= .zero + .seconds(3))
    #expect(driver.scheduler.progress(of: slow)?.counts.ok == 1)
    #expect(driver.scheduler.progress(of: slow)?.waitingFor == .limit)
  }

  @Test("across all batches, slow non-repeatable tasks are sent only for free slots, and other keys are not blocked")
  func concurrency() {
    var driver = Driver()
    driver.node("a")
    let limit = TaskLimit(concurrency: 2)
    let batches = (0..<3).map { _ in driver.batch(of: 5, key: "shop", limit: limit, repeatable: false) }
    let free = driver.batch(of: 5, key: "other", limit: limit)
    #expect(driver.sent(of: free) > 0)
    var most = 0
    while let shard = driver.open.first(where: { $0.batch != free }) ?? driver.open.first {
      driver.pass(.seconds(10))
      most = max(most, driver.sent() - driver.sent(of: free))
      driver.complete(shard)
    }
    #expect(most == 2)
    #expect(batches.allSatisfy { driver.ended[$0]?.counts.ok == 5 })
    #expect(driver.ended[free]?.counts.ok == 5)
  }

  @Test("a cancelled batch releases its concurrency slot to other batches")
  func cancelAtLimit() {
    var driver = Driver()
    driver.node("a")
    let limit = TaskLimit(concurrency: 1)
    let first = driver.batch(of: 2, key: "shop", limit: limit)
    let second = driver.batch(of: 2, key: "shop", limit: limit)
    let shard = driver.open[0]
    driver.take(.cancel(first))
    #expect(driver.sent(of: second) == 0)
    driver.take(
      .attempts(shard.id, [0, 1].map { AttemptResult(index: $0, outcome: .cancelled(mayHaveActed: $0 == 0)) }))
    driver.end(shard, .finished)
    driver.drain()
    #expect(driver.ended[second]?.counts.ok == 2)
  }

  @Test("limited tasks whose type no node has do not block other tasks with the same key")
  func stuckAtLimit() {
    var driver = Driver()
    driver.node("a")
    let limit = TaskLimit(ratePerSecond: 10, concurrency: 1)
    let stuck = driver.batch(of: 3, type: "rare", key: "shop", limit: limit)
    let other = driver.batch(of: 30, key: "shop", limit: limit)
    for _ in 0..<400 where driver.ended[other] == nil {
      driver.drain()
      driver.wake()
    }
    #expect(driver.ended[other]?.counts.ok == 30)
    #expect(driver.scheduler.progress(of: stuck)?.counts.queued == 3)
  }
}
