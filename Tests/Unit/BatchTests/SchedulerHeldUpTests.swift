import Clockwork
import Messages
import Testing

@testable import Batch

@Suite("reports of what blocks tasks, across all batches") struct SchedulerHeldUpTests {
  @Test("a task type or tag that no node has is reported with the number of tasks that wait for it")
  func unmetConstraints() throws {
    var driver = Driver()
    _ = driver.batch(of: 3, type: "render")
    let most = driver.batch(of: 5, type: "render")
    let tagged = driver.batch { table in
      let constraint = NodeConstraint(type: "echo", tags: [NodeTag(name: "zone", value: "eu")])
      table.append(TaskTraits(constraint), repeatable: true)
    }
    driver.node("a")
    let unmet = driver.scheduler.unmetConstraints.sorted { $0.tasks > $1.tasks }
    #expect(unmet.map(\.constraint.type) == ["render", "echo"] && unmet.map(\.tasks) == [8, 1])
    #expect(unmet.map(\.hasType) == [false, true] && unmet.map(\.batch) == [most, tagged])
    driver.take(.pause(most, true))
    #expect(driver.scheduler.unmetConstraints.map(\.tasks).max() == 3)
    driver.node("a", types: ["echo", "render"])
    #expect(driver.scheduler.unmetConstraints.map(\.tasks) == [1])
  }

  @Test("a key at its limit is reported with its waiting tasks, however few keys each scan examines")
  func limits() throws {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch { table in
      for index in 0..<30 {
        let key = TaskKey("k\(index % 3)".utf8)
        // At a low start rate, no non-repeatable task is sent ahead of a free slot.
        table.append(type: "echo", key: key, limit: TaskLimit(concurrency: 1 + index % 3 * 4), repeatable: false)
      }
    }
    let all = driver.scheduler.throttledKeys(from: 0, examining: 100)
    #expect(all.next == 0 && all.keys.map(\.tasks).sorted() == [1, 5, 9])
    let worst = try #require(all.keys.max { $0.tasks < $1.tasks })
    #expect(worst.key == TaskKey("k0".utf8) && worst.limit == TaskLimit(concurrency: 1))
    #expect(worst.batch == id && worst.example % 3 == 0)
    #expect(driver.scheduler.throttledKey(worst.key)?.tasks == 9)
    var slot: Int = 0
    var seen: [Int] = []
    repeat {
      let part = driver.scheduler.throttledKeys(from: slot, examining: 1)
      slot = part.next
      seen = seen + part.keys.map(\.tasks)
    } while slot != 0
    #expect(seen.sorted() == [1, 5, 9])
    driver.drain()
    #expect(driver.scheduler.throttledKeys(from: 0, examining: 100).keys.isEmpty)
  }

  @Test("the list of longest-running tasks omits tasks that their node has not started")
  func oldest() throws {
    var driver = Driver()
    driver.node("a", capacity: 2)
    let id = driver.batch(of: 2)
    let first = try #require(driver.open.first)
    driver.pass(.seconds(1))
    driver.node("b", capacity: 2)
    let other = driver.batch(of: 2)
    driver.take(.held(first.id, [1]))
    let running = driver.scheduler.oldestRunning(of: id, upTo: 5)
    #expect(running.map(\.index) == [0] && running.map(\.node) == ["a"] && running[0].sentAt == .zero)
    #expect(driver.scheduler.oldestRunning(of: other, upTo: 1).count == 1)
    driver.drain()
    #expect(driver.scheduler.oldestRunning(of: id, upTo: 5).isEmpty)
  }

  @Test("the limit and usage of a task's key are reported while its batch runs")
  func use() throws {
    var driver = Driver()
    driver.node("a")
    let limit = TaskLimit(concurrency: 2)
    let id = driver.batch(of: 5, key: "shop", limit: limit)
    let use = try #require(driver.scheduler.status(ofTask: 4, in: id))
    let shop = TaskKey("shop".utf8)
    #expect(use.key == shop && use.limit == limit && use.running == 2 && use.waiting == 3)
    #expect(driver.scheduler.status(ofTask: 5, in: id) == nil)
    let other = driver.batch(of: 4, key: "shop", limit: limit)
    #expect(driver.scheduler.status(of: shop)?.waiting == 7 && driver.scheduler.keyActivity.count { !$0.isIdle } == 1)
    driver.take(.cancel(other))
    #expect(driver.scheduler.status(of: shop)?.waiting == 3 && driver.scheduler.status(of: shop)?.batch == id)
    let free = driver.batch(of: 1)
    #expect(driver.scheduler.status(ofTask: 0, in: free)?.limit == nil)
    driver.drain()
    #expect(driver.scheduler.status(ofTask: 0, in: id) == nil && driver.scheduler.keyActivity.allSatisfy(\.isIdle))
  }

  @Test("a slow or suspect node is reported while it has tasks")
  func nodes() {
    var driver = Driver()
    driver.node("a")
    driver.node("b")
    _ = driver.batch(of: 40)
    #expect(driver.scheduler.unresponsiveNodes.isEmpty)
    driver.node("a", .slow)
    driver.node("b", .suspect)
    let nodes = driver.scheduler.unresponsiveNodes
    #expect(nodes.map(\.name) == ["a", "b"] && nodes.map(\.availability) == [.slow, .suspect])
    #expect(nodes.map(\.tasks).reduce(0, +) == 40)
    driver.drain()
    #expect(driver.scheduler.unresponsiveNodes.isEmpty)
  }
}
