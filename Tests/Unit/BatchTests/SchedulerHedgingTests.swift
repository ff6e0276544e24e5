import Batch
import Clockwork
import Messages
import Testing

@Suite struct SchedulerHedgingTests {
  /// The tail of a batch: all tasks but the last have finished after 20 ms. The last task, `index`, is still running in
  /// the shard `straggler`. Hedging starts a second copy of such a task on another node.
  private struct Tail {
    var driver = Driver()
    let id: UUIDv7
    var straggler: Shard
    let index: Int

    init(
      of count: Int = 40, nodes: [String] = ["a", "b"], types: [String] = ["echo"], key: String? = nil,
      limit: TaskLimit? = nil, attempts: Int = 1, repeatable: Bool = true, milliseconds: Double = 20
    ) throws {
      for name in nodes { driver.node(name, types: types) }
      id = driver.batch(of: count, key: key, limit: limit, attempts: attempts, repeatable: repeatable)
      driver.now += .milliseconds(20)
      while true {
        let shard = try #require(driver.open.first)
        let isLast = driver.open.count == 1 && driver.scheduler.progress(of: id)?.counts.waiting == 0
        let ended = isLast ? shard.entries.dropLast() : shard.entries[...]
        driver.take(
          .attempts(
            shard.id,
            ended.map {
              AttemptResult(index: Int($0.index), outcome: .ok([]), durationMilliseconds: milliseconds)
            }))
        if isLast {
          straggler = shard
          index = Int(try #require(shard.entries.last).index)
          return
        }
        driver.end(shard, .finished)
      }
    }

    /// Waits until a copy is sent, and returns it.
    mutating func copy() throws -> Shard {
      while driver.open.count == 1, driver.wake() {}
      return try #require(driver.open.last { $0.id != straggler.id })
    }

    func value() -> AttemptResult { AttemptResult(index: index, outcome: .ok([]), durationMilliseconds: 5) }
  }

  @Test("an attempt is hedged only once, even if both copies hang")
  func once() throws {
    var tail = try Tail()
    let copy = try tail.copy()
    let sent = tail.driver.scheduler.hedgedTotal
    let late = AttemptResult(
      index: tail.index,
      outcome: .error(AttemptError(code: .timeout, json: [], isRetryable: true, mayHaveActed: true)))
    tail.driver.take(.attempts(tail.straggler.id, [late]))
    for _ in 0..<100 where !tail.driver.wake() { break }
    #expect(tail.driver.scheduler.hedgedTotal == sent)
    tail.driver.take(.attempts(copy.id, [late]))
    #expect(tail.driver.scheduler.progress(of: tail.id) == nil)
  }

  @Test("a task that may be waiting for a connection is not hedged until its node reports that it has started")
  func mayWait() throws {
    var driver = Driver(acknowledges: false)
    var report = NodeReport(name: "a", capacity: 100, taskTypes: ["http"])
    report.connectionsPerHost = 100
    driver.take(.node(report))
    report.name = "b"
    driver.take(.node(report))
    let id = driver.batch { table in
      for _ in 0..<40 {
        table.append(
          TaskTraits(NodeConstraint(type: "http"), host: 7), attempts: 1, repeatable: true, followsType: false)
      }
    }
    let last = try #require(driver.open.last)
    for shard in driver.open.dropLast() { driver.complete(shard) }
    let ends = last.entries.dropLast().map {
      AttemptResult(index: Int($0.index), outcome: .ok([]), durationMilliseconds: 1)
    }
    driver.take(.attempts(last.id, ends))
    driver.pass(.milliseconds(900))
    #expect(driver.scheduler.progress(of: id)?.hedged == 0)
    driver.take(.held(last.id, []))
    driver.pass(.milliseconds(100))
    #expect(driver.scheduler.progress(of: id)?.hedged == 1)
  }

  @Test("a task is hedged on another node once it has run for three times its batch's 99th percentile, and not sooner")
  func straggles() throws {
    var tail = try Tail(milliseconds: 50)
    let sent = tail.straggler
    let copy = try tail.copy()
    #expect(copy.node != sent.node && copy.entries == [Shard.Entry(index: UInt32(tail.index), attempt: 1)])
    #expect(tail.driver.now >= .zero + .milliseconds(148) && tail.driver.now < .zero + .milliseconds(200))
    let task = tail.driver.scheduler.task(tail.index, of: tail.id)
    #expect(task?.node == sent.node && task?.secondNode == copy.node)
    let progress = tail.driver.scheduler.progress(of: tail.id)
    #expect(progress?.hedged == 1 && progress?.counts.running == 1 && progress?.retried == 0)
    #expect(tail.driver.scheduler.hedgedTotal == 1)
  }

  @Test("a task is never hedged within its first 100 ms, however short the other tasks were")
  func floor() throws {
    var tail = try Tail(milliseconds: 0.1)
    _ = try tail.copy()
    #expect(tail.driver.now >= .zero + .milliseconds(100))
  }

  @Test("the first result from either copy wins, and only the other copy is cancelled", arguments: [true, false])
  func firstWins(isCopy: Bool) throws {
    var tail = try Tail()
    let copy = try tail.copy()
    let (winner, loser) = isCopy ? (copy, tail.straggler) : (tail.straggler, copy)
    tail.driver.take(.attempts(winner.id, [tail.value()]))
    #expect(tail.driver.withdrawn == [loser.id: [tail.index]] && tail.driver.cancelled.isEmpty)
    #expect(tail.driver.ended[tail.id]?.counts.ok == 40 && tail.driver.ended[tail.id]?.hedged == 1)
    #expect(tail.driver.ends[tail.id]?[tail.index]?.map(\.node) == [winner.node])
    #expect(tail.driver.ends[tail.id]?[tail.index]?.map(\.attempts) == [1])
    tail.driver.take(.attempts(loser.id, [tail.value()]))
    #expect(tail.driver.ignored == [.lateResult(index: tail.index)])
    for shard in [winner, loser] { tail.driver.end(shard, .finished) }
    tail.driver.pass(.seconds(60))
    #expect(tail.driver.wakeAt == nil)
  }

  @Test("after a retryable error of one copy the other continues, and both count as one attempt")
  func errorOfOne() throws {
    var tail = try Tail()
    let copy = try tail.copy()
    tail.driver.fail(tail.straggler, index: tail.index)
    #expect(tail.driver.status(tail.id, tail.index) == nil && tail.driver.failed.map(\.attempt) == [1])
    #expect(tail.driver.scheduler.task(tail.index, of: tail.id)?.node == copy.node)
    tail.driver.take(.attempts(copy.id, [tail.value()]))
    #expect(tail.driver.ends[tail.id]?[tail.index]?.map(\.attempts) == [1])
    #expect(tail.driver.status(tail.id, tail.index) == .ok)
  }

  @Test("two failed copies count as one failed attempt, after which the task is retried or fails")
  func errorsOfBoth() throws {
    for attempts in 1...2 {
      var tail = try Tail(attempts: attempts)
      let copy = try tail.copy()
      tail.driver.fail(copy, index: tail.index)
      tail.driver.fail(tail.straggler, index: tail.index)
      #expect((tail.driver.status(tail.id, tail.index) == .error) == (attempts == 1))
      if attempts == 1 {
        #expect(tail.driver.ends[tail.id]?[tail.index]?.map(\.attempts) == [1])
      } else {
        #expect(tail.driver.scheduler.task(tail.index, of: tail.id)?.attempts == 1)
        #expect(tail.driver.scheduler.task(tail.index, of: tail.id)?.state == .backoff)
      }
    }
  }

  @Test("a non-retryable error counts only from the last copy that runs", arguments: [true, false], [true, false])
  func finalError(isCopyFirst: Bool, lastSucceeds: Bool) throws {
    var tail = try Tail(attempts: 5)
    let copy = try tail.copy()
    let first = isCopyFirst ? copy : tail.straggler
    let last = isCopyFirst ? tail.straggler : copy
    tail.driver.fail(first, index: tail.index, retryable: false, code: .assertion)
    #expect(tail.driver.status(tail.id, tail.index) == nil && tail.driver.withdrawn.isEmpty)
    if lastSucceeds {
      tail.driver.take(.attempts(last.id, [tail.value()]))
    } else {
      tail.driver.fail(last, index: tail.index, retryable: false, code: .assertion)
    }
    #expect(tail.driver.status(tail.id, tail.index) == (lastSucceeds ? .ok : .error))
    #expect(tail.driver.ends[tail.id]?[tail.index]?.map(\.node) == [last.node])
  }

  @Test("when either copy's node is gone, the other copy continues", arguments: [true, false])
  func nodeOfOneGoes(isCopy: Bool) throws {
    var tail = try Tail()
    let copy = try tail.copy()
    let (lost, survivor) = isCopy ? (copy, tail.straggler) : (tail.straggler, copy)
    tail.driver.take(.nodeGone(name: lost.node))
    #expect(tail.driver.open.map(\.id) == [survivor.id])
    #expect(tail.driver.scheduler.task(tail.index, of: tail.id)?.node == survivor.node)
    tail.driver.take(.attempts(survivor.id, [tail.value()]))
    #expect(tail.driver.ended[tail.id]?.counts.ok == 40)
  }

  @Test("when a node cannot start the second copy, the original continues", arguments: [true, false])
  func copyNotBegun(isRefusal: Bool) throws {
    var tail = try Tail()
    let copy = try tail.copy()
    if isRefusal {
      tail.driver.fail(copy, index: tail.index, retryable: false, acted: false, code: .unknownTask, begun: false)
    } else {
      tail.driver.end(copy, .refused(retryAfter: .seconds(1)))
    }
    #expect(tail.driver.scheduler.task(tail.index, of: tail.id)?.node == tail.straggler.node)
    tail.driver.take(.attempts(tail.straggler.id, [tail.value()]))
    #expect(tail.driver.ended[tail.id]?.counts.ok == 40)
  }

  @Test("a cancelled batch cancels both copies, and the task is cancelled once")
  func cancelled() throws {
    var tail = try Tail()
    let copy = try tail.copy()
    tail.driver.take(.cancel(tail.id))
    #expect(Set(tail.driver.cancelled) == [copy.id, tail.straggler.id])
    for shard in [copy, tail.straggler] {
      let end = AttemptResult(index: tail.index, outcome: .cancelled(mayHaveActed: true))
      tail.driver.take(.attempts(shard.id, [end]))
    }
    #expect(tail.driver.ends[tail.id]?[tail.index]?.map(\.status) == [.cancelled])
  }

  @Test("a task is not hedged, and sets no timer, if it is non-repeatable, its batch is tiny or no other node fits")
  func notHedged() throws {
    for var tail in [try Tail(repeatable: false), try Tail(nodes: ["a"]), try Tail(of: 8)] {
      tail.driver.pass(.seconds(60))
      #expect(tail.driver.open.map(\.id) == [tail.straggler.id] && tail.driver.wakeAt == nil)
    }
    var tail = try Tail(nodes: ["a"])
    tail.driver.node("other", types: ["http"])
    tail.driver.pass(.seconds(60))
    #expect(tail.driver.open.map(\.id) == [tail.straggler.id] && tail.driver.wakeAt == nil)
  }

  @Test("a straggler that no node had capacity for is hedged when a node with capacity appears")
  func capacityAppears() throws {
    var tail = try Tail(nodes: ["a"])
    tail.driver.pass(.seconds(1))
    tail.driver.node("b", .slow)
    tail.driver.pass(.seconds(1))
    #expect(tail.driver.open.count == 1)
    tail.driver.node("b")
    let copy = try tail.copy()
    #expect(copy.node == "b")
  }

  @Test("a second copy takes a slot of its key's concurrency limit, and is not sent while no slot is free")
  func limits() throws {
    var free = try Tail(key: "shop", limit: TaskLimit(concurrency: 2))
    _ = try free.copy()
    // At a low start rate, no non-repeatable task is sent ahead of a free slot.
    free.driver.pass(.seconds(60))
    let other = free.driver.batch(of: 1, key: "shop", limit: TaskLimit(concurrency: 2), repeatable: false)
    #expect(free.driver.scheduler.task(0, of: other)?.waitingFor == .limit)
    free.driver.take(.attempts(free.straggler.id, [free.value()]))
    #expect(free.driver.scheduler.task(0, of: other)?.state == .running)
    var full = try Tail(key: "shop", limit: TaskLimit(concurrency: 1))
    full.driver.pass(.seconds(60))
    #expect(full.driver.open.map(\.id) == [full.straggler.id] && full.driver.wakeAt == nil)
  }

  @Test("a batch hedges at most one percent of its tasks at once, or ten if that is more")
  func bounded() throws {
    var driver = Driver()
    for name in ["a", "b"] { driver.node(name) }
    let id = driver.batch(of: 100)
    driver.now += .milliseconds(10)
    for shard in driver.open {
      let ended = shard.entries.prefix(20)
      driver.take(.attempts(shard.id, ended.map { AttemptResult(index: Int($0.index), outcome: .ok([])) }))
    }
    driver.pass(.seconds(10))
    #expect(driver.scheduler.progress(of: id)?.hedged == 10)
    driver.drain()
    #expect(driver.ended[id]?.counts.ok == 100)
  }

  @Test("second copies use no capacity while other tasks are queued for it")
  func firstComeFirst() throws {
    var driver = Driver()
    for name in ["a", "b"] { driver.node(name, capacity: 10) }
    let tail = driver.batch(of: 20)
    driver.now += .milliseconds(10)
    for shard in driver.open {
      let ended = shard.node == "a" ? shard.entries[...] : shard.entries.dropLast()
      driver.take(.attempts(shard.id, ended.map { AttemptResult(index: Int($0.index), outcome: .ok([])) }))
    }
    let other = driver.batch(of: 100)
    driver.pass(.seconds(10))
    #expect(driver.scheduler.progress(of: tail)?.hedged == 0)
    #expect(driver.scheduler.progress(of: other)?.counts.running == 19)
  }
}
