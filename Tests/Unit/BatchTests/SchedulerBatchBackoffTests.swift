import Clockwork
import Messages
import Testing

@testable import Batch

/// Tests batches whose tasks the coordinator does not send for a reason of its own, such as a pause. A shard is
/// withheld when the coordinator cannot read its tasks from the journal.
@Suite struct SchedulerBatchBackoffTests {
  @Test("a batch whose shard is withheld backs off and then resumes without retries, while its node stays in use")
  func backsOff() throws {
    var driver = Driver()
    driver.node("a", capacity: 10)
    let id = driver.batch(of: 40, repeatable: false)
    driver.end(driver.open[0], .withheld)
    while let shard = driver.open.first { driver.end(shard, .withheld) }
    #expect(driver.scheduler.progress(of: id)?.waitingFor == .capacity)
    let other = driver.batch(of: 3)
    driver.drain()
    #expect(driver.ended[other]?.counts.ok == 3 && driver.now < Instant.zero + SchedulerLimits.withheldBackoff)
    driver.pass(SchedulerLimits.withheldBackoff)
    repeat { driver.drain() } while driver.ended[id] == nil && driver.wake()
    let ended = try #require(driver.ended[id])
    #expect(ended.counts.ok == 40 && ended.retried == 0)
  }

  @Test("a paused batch sends nothing until it resumes, while its running tasks finish and other batches are served")
  func paused() throws {
    var driver = Driver()
    driver.node("a", capacity: 10)
    let id = driver.batch(of: 40)
    let out = driver.open.reduce(0) { $0 + $1.entries.count }
    driver.take(.pause(id, true))
    driver.drain()
    let progress = try #require(driver.scheduler.progress(of: id))
    #expect(progress.counts.ok == out && progress.isPaused && progress.waitingFor == .paused)
    #expect(driver.scheduler.task(39, of: id)?.waitingFor == .paused)
    let other = driver.batch(of: 3)
    driver.drain()
    #expect(driver.ended[other]?.counts.ok == 3)
    driver.pass(SchedulerLimits.withheldBackoff * 2)
    #expect(driver.open.isEmpty)
    driver.take(.pause(id, false))
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 40)
  }

  @Test("tasks with keys and limits also back off, and move to another node if theirs is gone meanwhile")
  func keyed() throws {
    var driver = Driver()
    driver.node("a")
    driver.node("b")
    let id = driver.batch { table in
      for index in 0..<20 {
        let limit = index % 5 == 0 ? TaskLimit(concurrency: 1) : nil
        table.append(type: "echo", key: TaskKey("key \(index % 5)".utf8), limit: limit, repeatable: true)
      }
    }
    while let shard = driver.open.first { driver.end(shard, .withheld) }
    driver.take(.nodeGone(name: "a"))
    driver.pass(SchedulerLimits.withheldBackoff)
    repeat { driver.drain() } while driver.ended[id] == nil && driver.wake()
    #expect(try #require(driver.ended[id]).counts.ok == 20)
  }

  @Test("a batch can be cancelled while it backs off, and leaves no state behind")
  func cancelled() {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch(of: 5)
    driver.end(driver.open[0], .withheld)
    driver.take(.cancel(id))
    #expect(driver.ended[id]?.counts.cancelled == 5)
    driver.pass(.seconds(1))
  }

  @Test("a task that the journal has lost fails without an attempt or a node, and the rest of its shard continues")
  func lostTask() {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch(of: 2, repeatable: false)
    let shard = driver.open[0]
    driver.take(.attempts(shard.id, [AttemptResult(index: 0, outcome: .lostTask(Array("{}".utf8)[...]))]))
    let end = driver.ends[id]?[0]?.first
    #expect(end?.status == .error && end?.attempts == 0 && end?.node == nil && end?.mayHaveActed == false)
    driver.take(.attempts(shard.id, [AttemptResult(index: 1, outcome: .ok([]))]))
    driver.end(shard, .withheld)
    #expect(driver.ended[id]?.counts.ok == 1 && driver.ended[id]?.counts.error == 1)
  }
}
