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

  @Test("a task begins when its delay is over, counted from its acceptance, and says until then why it waits")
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

  @Test("a deadline ends what waits, what backs off and what runs: unknown only where it may have acted for good")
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

  @Test("what must not run twice and ends well behind its deadline has ended well; what comes back stays")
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

  @Test("the tasks of an open batch share the timers of their moments, however many calls brought them")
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

  @Test("in a batch that is open for months, moments come when they are due")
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

  @Test("what ends in time does not hear of its deadline, and the batches beside it go on")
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

  @Test("a hundred thousand tasks with one deadline end in slices, and each of them once")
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

  @Test("what shares a key waits when its target asks for a pause; other keys and tasks without one do not")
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

  @Test("what ended well while no coordinator ran has ended well, though its deadline is over by now")
  func endedUnheard() throws {
    var driver = Driver()
    driver.node("a")
    driver.now += .seconds(9)
    let wireID = try #require(UUIDv7("0197a000-0000-7000-8000-000000000011"))
    let id = driver.batch { table in
      for _ in 0..<3 { table.append(TaskTraits(Self.echo, deadline: 3_000), attempts: 5, repeatable: true) }
      (table.acceptedAt, table.adopted) = (.zero, [AdoptedShard(wireID: wireID, node: "a", indexes: [0, 1, 2])])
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

  @Test("a pause that was kept holds its task and its key after a restart")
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
