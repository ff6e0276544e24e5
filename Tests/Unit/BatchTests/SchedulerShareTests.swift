import Batch
import Clockwork
import Messages
import Testing

@Suite struct SchedulerShareTests {
  /// Runs a batch on equally fast nodes, and returns the number of tasks that each node finished.
  private func ended(by capacities: [Int], tasks: Int) -> [String: Int] {
    var driver = Driver()
    driver.recounts = false
    for (index, capacity) in capacities.enumerated() { driver.node("n\(index)", capacity: capacity) }
    let id = driver.batch(of: tasks)
    var done: [String: Int] = [:]
    while driver.ended[id] == nil {
      guard let shard = driver.open.first else {
        guard driver.wake() else { break }
        continue
      }
      done[shard.node, default: 0] += shard.entries.count
      driver.pass(.milliseconds(1))
      driver.complete(shard)
    }
    #expect(driver.ended[id]?.counts.ok == tasks)
    return done
  }

  @Test("equal nodes finish about the same number of tasks, even if the last tasks do not fill a node")
  func even() {
    for tasks in [10, 300, 1_426, 4_426, 20_000] {
      let done = ended(by: [1_000, 1_000, 1_000], tasks: tasks).values.sorted()
      #expect(done.count == 3 && Double(done[2] - done[0]) <= max(1, 0.2 * Double(tasks) / 3), "\(tasks): \(done)")
    }
  }

  @Test("a large node gets all tasks at once that the small nodes have no capacity for")
  func uneven() {
    var driver = Driver()
    driver.recounts = false
    for name in ["a", "b", "c"] { driver.node(name, capacity: 10) }
    driver.node("d", capacity: 10_000)
    let id = driver.batch(of: 1_500)
    #expect(driver.scheduler.progress(of: id)?.counts.running == 1_500)
    #expect(driver.open.filter { $0.node == "a" }.reduce(0) { $0 + $1.entries.count } == 10)
  }

  @Test("tasks reserved for a busy node go to an idle node after a short wait")
  func lingers() {
    var driver = Driver()
    for name in ["a", "b"] { driver.node(name, capacity: 100) }
    let id = driver.batch(of: 300)
    for shard in driver.open where shard.node == "a" { driver.complete(shard) }
    let once = driver.scheduler.progress(of: id)?.counts.running ?? 0
    #expect((150...199).contains(once), "\(once)")
    driver.pass(.seconds(1))
    #expect(driver.scheduler.progress(of: id)?.counts.running ?? 0 >= 198)
  }

  @Test(
    "no new task is kept for a node that has no capacity for it",
    arguments: [[200, 200, 0], [200, 200, 200, 200, 200, 200, 200, 0], [199, 195, 0], [188, 188, 188, 170]])
  func busyNodes(loads: [Int]) {
    var driver = Driver()
    for (index, load) in loads.enumerated() { driver.node("n\(index)", capacity: 200, load: load) }
    let id = driver.batch(of: 50)
    #expect(driver.sent(of: id) == 50)
  }

  @Test("new tasks for workers fill the free slots before any waits on a busy node", arguments: [3, 8, 10])
  func busyWorkers(tasks: Int) {
    var driver = Driver()
    for name in ["a", "b"] { driver.httpNode(name, workers: ["w": 4]) }
    _ = driver.batch(of: 8, type: "w")
    for shard in driver.open { driver.hold(shard, .capacity, started: shard.entries.count) }
    for name in ["c", "d"] { driver.httpNode(name, workers: ["w": 4]) }
    let id = driver.batch(of: tasks, type: "w")
    let started = ["c", "d"].map { min(4, driver.sent(to: $0, of: id)) }
    #expect(driver.sent(of: id) == tasks)
    #expect(started.reduce(0, +) == min(8, tasks) && abs(started[0] - started[1]) <= 1)
  }

  @Test("the number of open shards per node is bounded, and the next shard is sent when one ends")
  func exchanges() {
    var driver = Driver()
    driver.recounts = false
    driver.node("a", capacity: 4_000)
    let batches = (0..<1_100).map { _ in driver.batch(of: 1) }
    #expect(driver.open.count == 1_024)
    #expect(driver.scheduler.progress(of: batches[1_099])?.waitingFor == .capacity)
    #expect(driver.complete(driver.open[0]).count == 1)
    driver.drain()
    #expect(driver.ended.count == 1_100)
  }

  @Test("while result storage is full, no new tasks are sent and running tasks continue")
  func held() {
    var driver = Driver()
    driver.node("a", capacity: 2)
    let id = driver.batch(of: 4)
    driver.take(.resultStorageFull(true))
    driver.drain()
    #expect(driver.open.isEmpty && driver.scheduler.progress(of: id)?.waitingFor == .capacity)
    driver.take(.resultStorageFull(false))
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 4)
  }
}
