import Clockwork
import Messages
import Testing

@testable import Batch

@Suite("The statistics of a queue") struct QueueStatisticsTests {
  private static func second(_ number: Int) -> Instant { .zero + .seconds(number) }

  private static func part(_ type: String, count: Int = 1, delaySeconds: Int = 0) -> TaskTable {
    var traits = TaskTraits(NodeConstraint(type: type))
    traits.delay = .init(delaySeconds * 1_000)
    var table = TaskTable()
    for _ in 0..<count { table.append(traits, attempts: 3, repeatable: true) }
    return table
  }

  @Test("the oldest waiting task is the first that has not started, wherever it waits")
  func oldest() {
    var driver = Driver()
    let id = driver.batch { $0.isOpen = true }
    #expect(driver.scheduler.oldestWaiting(in: id) == nil)
    for type in ["echo", "http", "render"] {
      driver.pass(.seconds(10))
      driver.take(.tasksAdded(id, Self.part(type)))
    }
    #expect(driver.scheduler.oldestWaiting(in: id) == Self.second(10))
    driver.httpNode("n")
    for shard in driver.open { driver.hold(shard, .limit) }
    #expect(driver.scheduler.oldestWaiting(in: id) == Self.second(10))
    for shard in driver.open where shard.entries.contains(where: { $0.index == 0 }) { driver.fail(shard, index: 0) }
    #expect(driver.scheduler.oldestWaiting(in: id) == Self.second(20), "a retry has started before")
    driver.drain()
    #expect(driver.scheduler.oldestWaiting(in: id) == Self.second(30))
    driver.node("other", types: ["render"])
    driver.drain()
    #expect(driver.scheduler.oldestWaiting(in: id) == nil)
  }

  @Test("a delayed task never counts as the oldest waiting task, even after its delay", arguments: [false, true])
  func delay(searchesEarly: Bool) {
    var driver = Driver()
    let id = driver.batch { $0.isOpen = true }
    driver.take(.tasksAdded(id, Self.part("echo", count: 3, delaySeconds: 60)))
    driver.pass(.seconds(30))
    driver.take(.tasksAdded(id, Self.part("echo")))
    if searchesEarly { #expect(driver.scheduler.oldestWaiting(in: id) == Self.second(30)) }
    driver.pass(.seconds(60))
    #expect(driver.scheduler.progress(of: id)?.counts.queued == 4)
    #expect(driver.scheduler.oldestWaiting(in: id) == Self.second(30))
  }

  @Test("a rejected request's size is the expected size for a minute, or until another request is accepted")
  func expectedRequest() {
    let large = Footprint(stored: 50_000, reserved: 50_000)
    var backpressure = QueueBackpressure()
    let smallest = backpressure.expectedRequest(at: .zero)
    #expect(smallest.total > 0 && smallest.total < 1_000)
    backpressure.recordRefusal(of: large, at: Self.second(1))
    #expect(backpressure.expectedRequest(at: Self.second(60)) == large)
    #expect(backpressure.expectedRequest(at: Self.second(61)) == smallest)
    backpressure.recordRefusal(of: large, at: Self.second(70))
    backpressure.recordAcceptance(at: Self.second(71))
    #expect(backpressure.expectedRequest(at: Self.second(72)) == smallest && backpressure.refusals == 2)
  }
}
