import Clockwork
import Messages
import Testing

@testable import Batch

/// Tests `delay_s`, `deadline_s`, and pauses that a server requests with `Retry-After`.
@Suite struct SchedulerTimesTests {
  private static let echo = NodeConstraint(type: "echo")

  private static func batch(
    _ driver: inout Driver, of count: Int, _ traits: TaskTraits, attempts: Int = 1, repeatable: Bool = true
  ) -> UUIDv7 {
    driver.batch { table in
      for _ in 0..<count { table.append(traits, attempts: attempts, repeatable: repeatable) }
    }
  }

  @Test("a delayed task starts when its delay since acceptance has passed, and reports the delay until then")
  func delayed() {
    var driver = Driver()
    driver.node("a")
    let id = Self.batch(&driver, of: 3, TaskTraits(Self.echo, delay: 2_000))
    #expect(driver.open.isEmpty)
    let progress = driver.scheduler.progress(of: id)
    #expect(progress?.counts.waiting == 3 && progress?.waitingFor == .delay(until: driver.now + .seconds(2)))
    #expect(driver.scheduler.task(1, of: id)?.waitingFor?.name == "delay")
    #expect(driver.scheduler.idleBatches() == 1, "a coordinator that goes down does not wait for it")
    driver.pass(.milliseconds(1_999))
    #expect(driver.open.isEmpty)
    driver.pass(.milliseconds(1))
    #expect(driver.open.flatMap(\.entries).count == 3 && driver.scheduler.idleBatches() == 0)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 3)
  }

  @Test("a deadline cancels all unfinished tasks, but a non-repeatable one that may have run ends as unknown")
  func overdue() {
    for repeatable in [true, false] {
      var driver = Driver()
      driver.node("a", capacity: 2)
      let id = Self.batch(
        &driver, of: 5, TaskTraits(Self.echo, deadline: 3_000), attempts: 9, repeatable: repeatable)
      let shard = driver.open[0]
      driver.fail(shard, index: 0, acted: false)
      driver.pass(.seconds(3))
      #expect(driver.withdrawn.values.flatMap(\.self).sorted() == [1, 2])
      #expect((driver.ended[id] != nil) == repeatable)
      for (shard, indexes) in driver.withdrawn where !repeatable {
        // The node's response decides the status. Only task 1 had started.
        driver.take(
          .attempts(shard, indexes.map { AttemptResult(index: $0, outcome: .cancelled(mayHaveActed: $0 == 1)) }))
      }
      let counts = driver.ended[id]?.counts
      #expect(counts?.unknown == (repeatable ? 0 : 1) && counts?.cancelled == (repeatable ? 5 : 4))
      for end in driver.ends[id]?.values.flatMap(\.self) ?? [] {
        guard case .failure(.deadline, _) = end.detail else {
          Issue.record("\(end)")
          continue
        }
      }
    }
  }

  @Test("a non-repeatable task that succeeds after its deadline counts as ok, and one that fails is not retried")
  func late() {
    var driver = Driver()
    driver.node("a")
    let id = Self.batch(&driver, of: 4, TaskTraits(Self.echo, deadline: 1_000), attempts: 9, repeatable: false)
    let shard = driver.open[0]
    driver.pass(.seconds(1))
    driver.take(.attempts(shard.id, [AttemptResult(index: 0, outcome: .ok([]))]))
    driver.fail(shard, index: 1, acted: false)
    driver.fail(shard, index: 2, acted: false, code: .rejected, begun: false)
    driver.end(shard, .notSent)
    #expect((0..<4).map { driver.status(id, $0) } == [.ok, .error, .cancelled, .cancelled])
    #expect(driver.open.isEmpty && driver.ended[id] != nil)
  }

  @Test("tasks of an open batch with similar delays and deadlines share timers, even if they were added separately")
  func parts() {
    var driver = Driver()
    let id = driver.batch { $0.isOpen = true }
    for _ in 0..<500 {
      var part = TaskTable()
      part.append(TaskTraits(Self.echo, delay: 60_000, deadline: 90_000), repeatable: true)
      driver.now += .milliseconds(1)
      driver.take(.tasksAdded(id, part))
    }
    #expect(driver.scheduler.ledger.timers.kinds.count <= 2)
    driver.pass(.seconds(91))
    #expect(driver.ends[id]?.count == 500)
  }

  @Test("delays and deadlines fire on time in a batch that has been open for months")
  func months() {
    var driver = Driver()
    driver.node("a")
    let id = driver.batch { $0.isOpen = true }
    driver.pass(.seconds(90 * 86_400))
    var part = TaskTable()
    part.append(TaskTraits(Self.echo, delay: 5_000), repeatable: true)
    part.append(TaskTraits(Self.echo, delay: 50_000, deadline: 60_000), repeatable: true)
    driver.take(.tasksAdded(id, part))
    driver.pass(.seconds(4))
    #expect(driver.open.isEmpty)
    driver.pass(.seconds(1))
    #expect(driver.open.flatMap(\.entries).map(\.index) == [0])
    driver.pass(.seconds(45))
    #expect(driver.open.flatMap(\.entries).map(\.index) == [0, 1])
    driver.pass(.seconds(10))
    #expect(driver.status(id, 1) == .cancelled)
  }

  @Test("a deadline affects neither tasks that finish in time nor other batches")
  func inTime() {
    var driver = Driver()
    driver.node("a", capacity: 4)
    let id = Self.batch(&driver, of: 8, TaskTraits(Self.echo, deadline: 60_000))
    let late = Self.batch(&driver, of: 40, TaskTraits(Self.echo, deadline: 1_000))
    let other = driver.batch(of: 8)
    driver.pass(.seconds(1))
    #expect(driver.ended[late]?.counts.cancelled == 40)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 8 && driver.ended[other]?.counts.ok == 8)
    driver.pass(.seconds(60))
    #expect(driver.ends[id]?.values.allSatisfy { $0.count == 1 } == true)
  }

  @Test("a deadline shared by a hundred thousand tasks cancels each of them once")
  func slices() {
    var driver = Driver()
    driver.recounts = false
    let id = Self.batch(&driver, of: 100_000, TaskTraits(Self.echo, delay: 500, deadline: 1_000))
    driver.pass(.milliseconds(999))
    var longest = 0
    while driver.ended[id] == nil {
      let before = driver.ends[id]?.count ?? 0
      driver.pass(.microseconds(100))
      driver.now += .microseconds(1)
      driver.take(.wake)
      longest = max(longest, (driver.ends[id]?.count ?? 0) - before)
    }
    #expect(driver.ended[id]?.counts.cancelled == 100_000)
  }

  @Test("Retry-After pauses all tasks with the same key, but not tasks with another key")
  func paused() {
    var driver = Driver()
    driver.node("a", capacity: 1)
    let key = TaskKey("shop".utf8)
    let id = Self.batch(&driver, of: 3, TaskTraits(Self.echo, key: key), attempts: 3)
    let error = AttemptError(
      code: .httpStatus, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: false, retryAfter: .seconds(30))
    driver.take(.attempts(driver.open[0].id, [AttemptResult(index: 0, outcome: .error(error))]))
    driver.end(driver.open[0], .finished)
    #expect(driver.open.isEmpty)
    #expect(driver.scheduler.task(1, of: id)?.waitingFor == .backoff(until: driver.now + .seconds(30)))
    #expect(driver.pauses.map(\.index) == [0])
    let other = Self.batch(&driver, of: 2, TaskTraits(Self.echo, key: TaskKey("else".utf8)))
    driver.drain()
    #expect(driver.ended[other]?.counts.ok == 2 && driver.ended[id] == nil)
    driver.pass(.seconds(29))
    #expect(driver.open.isEmpty)
    while driver.ended[id] == nil, driver.wake() { driver.drain() }
    #expect(driver.ended[id]?.counts.ok == 3)
  }

  @Test("a task that succeeded while no coordinator was running counts as ok, even if its deadline has since passed")
  func succeededDuringDowntime() throws {
    var driver = Driver()
    driver.node("a")
    driver.now += .seconds(9)
    let wireID = try #require(UUIDv7("0197a000-0000-7000-8000-000000000011"))
    let id = driver.batch { table in
      for _ in 0..<3 { table.append(TaskTraits(Self.echo, deadline: 3_000), attempts: 5, repeatable: true) }
      table.acceptedAt = .zero
      table.adopted = [AdoptedShard(wireID: wireID, node: "a", indexes: [0, 1, 2])]
    }
    let shard = try #require(driver.attached[wireID])
    driver.take(.wake)
    #expect(driver.withdrawn[shard.id] == [0, 1, 2])
    let busy = AttemptError(code: .httpStatus, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: true)
    driver.take(.attempts(shard.id, [AttemptResult(index: 2, outcome: .error(busy))]))
    #expect(driver.status(id, 2) == .cancelled)
    let ends = [
      AttemptResult(index: 0, outcome: .ok([])), AttemptResult(index: 1, outcome: .cancelled(mayHaveActed: true)),
    ]
    driver.take(.attempts(shard.id, ends))
    #expect(driver.status(id, 0) == .ok && driver.status(id, 1) == .cancelled)
  }

  @Test("a journaled pause still delays its task and its key after a restart")
  func pausedBefore() {
    var driver = Driver()
    driver.node("a")
    let key = TaskKey("shop".utf8)
    let id = driver.batch { table in
      for _ in 0..<3 { table.append(TaskTraits(Self.echo, key: key), attempts: 3, repeatable: true) }
      table.append(TaskTraits(Self.echo), repeatable: true)
      table.restore(1, as: .queued, attempts: 1)
      table.pause([1: 20_000])
    }
    #expect(driver.open.flatMap(\.entries).map(\.index) == [3])
    driver.drain()
    driver.pass(.seconds(19))
    #expect(driver.open.isEmpty)
    driver.pass(.seconds(2))
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 4)
  }
}
