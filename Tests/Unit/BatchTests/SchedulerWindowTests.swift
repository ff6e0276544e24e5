import Batch
import Clockwork
import Messages
import Testing

/// A simulated node with one CPU. It starts tasks in order, and each task first uses the CPU and then waits for I/O.
private struct VirtualNode {
  /// The one-way network latency between the coordinator and the node.
  var latency: Duration = .microseconds(500)
  /// The CPU time of each task.
  var work: Duration
  /// The time that each task waits for I/O without using the CPU.
  var pause: Duration = .zero
  private var freeAt = Instant.zero

  init(work: Duration, pause: Duration = .zero, latency: Duration = .microseconds(500)) {
    self.work = work
    self.pause = pause
    self.latency = latency
  }

  /// Runs a task that was sent at `sentAt`. Returns its result and the time at which the coordinator receives it.
  mutating func run(_ index: Int, sentAt: Instant) -> (receivedAt: Instant, AttemptResult) {
    let arrives = sentAt + latency
    let begins = max(freeAt, arrives)
    freeAt = begins + work
    let end = AttemptResult(
      index: index, outcome: .ok([]), startedMilliseconds: (begins - arrives).inMilliseconds,
      durationMilliseconds: (work + pause).inMilliseconds)
    return (freeAt + pause + latency, end)
  }
}

/// Runs batches on `VirtualNode`s in virtual time.
private struct Bench {
  private struct PendingResult {
    let at: Instant
    let shard: Shard
    let end: AttemptResult
  }

  var driver = Driver(acknowledges: false)
  var nodes: [String: VirtualNode] = [:]
  /// The results that the coordinator has not received yet, by node and in order of arrival.
  private var pendingResults: [String: ArraySlice<PendingResult>] = [:]
  /// The number of unfinished tasks in each shard that was sent.
  private var left: [ShardID: Int] = [:]
  /// When each shard's start report arrives: once its last task has begun.
  private var reports: [(at: Instant, shard: ShardID)] = []
  private(set) var done = 0

  init(_ nodes: [String: VirtualNode], capacity: Int = 10_000) {
    self.nodes = nodes
    driver.recounts = false
    for name in nodes.keys.sorted() {
      pendingResults[name] = []
      driver.httpNode(name, capacity: capacity)
    }
  }

  /// Returns the number of tasks sent to `node` whose results have not arrived yet.
  func inFlight(_ node: String) -> Int { pendingResults[node]!.count }

  mutating func batch(of count: Int) -> UUIDv7 {
    let id = driver.batch(of: count)
    deliverNewShards()
    return id
  }

  private mutating func deliverNewShards() {
    for shard in driver.open where left[shard.id] == nil {
      left[shard.id] = shard.entries.count
      driver.take(.transmitted(shard.id))
      for entry in shard.entries {
        let (at, end) = nodes[shard.node]!.run(Int(entry.index), sentAt: driver.now)
        pendingResults[shard.node]!.append(PendingResult(at: at, shard: shard, end: end))
      }
      let node = nodes[shard.node]!
      reports.append((pendingResults[shard.node]!.last!.at + (.zero - node.work - node.pause), shard.id))
    }
  }

  /// Advances virtual time to `end`. Results that arrive within one millisecond are delivered together.
  mutating func run(until end: Instant) {
    while driver.now < end {
      let first = (pendingResults.values.compactMap { $0.first?.at } + reports.map(\.at)).min().map {
        $0 + .milliseconds(1)
      }
      driver.now = max(driver.now, min(first ?? end, driver.wakeAt ?? end, end))
      if let wakeAt = driver.wakeAt, wakeAt <= driver.now { driver.take(.wake) }
      for report in reports where report.at <= driver.now { driver.take(.held(report.shard, [])) }
      reports.removeAll { [now = driver.now] in $0.at <= now }
      for name in pendingResults.keys.sorted() { receiveResults(name) }
      deliverNewShards()
    }
  }

  private mutating func receiveResults(_ name: String) {
    var ready = pendingResults[name]!.prefix { $0.at <= driver.now }
    pendingResults[name] = pendingResults[name]!.dropFirst(ready.count)
    while let shard = ready.first?.shard {
      let same = ready.prefix { $0.shard.id == shard.id }
      ready = ready.dropFirst(same.count)
      done += same.count
      driver.take(.attempts(shard.id, same.map(\.end)))
      left[shard.id]! -= same.count
      if left[shard.id] == 0 {
        left[shard.id] = nil
        driver.end(shard, .finished)
      }
    }
  }
}

/// Tests the window, which is the adaptive limit on the number of tasks in flight to one node.
@Suite struct SchedulerWindowTests {
  @Test("tasks that a node holds do not shrink its window; a late acknowledgement does", arguments: [true, false])
  func held(isHeld: Bool) throws {
    var driver = Driver(acknowledges: false)
    driver.recounts = false
    driver.httpNode("a")
    _ = driver.batch(of: 40_000)
    for _ in 0..<3 {
      let shards = driver.open
      driver.now += .milliseconds(isHeld ? 5 : 3_000)
      for shard in shards { driver.hold(shard, .dns) }
      if isHeld { driver.now += .seconds(3) }
      for shard in shards { driver.complete(shard) }
    }
    #expect(isHeld ? driver.sent() >= 1_900 : driver.sent() < 500, "\(driver.sent())")
  }

  @Test("small batches that overtake a node's backlog do not widen its window")
  func overtaken() throws {
    var driver = Driver(acknowledges: false)
    driver.recounts = false
    driver.httpNode("a")
    let large = driver.batch(of: 40_000)
    let sent = driver.sent()
    for _ in 0..<5 {
      let small = driver.batch(of: 1)
      driver.pass(.milliseconds(1))
      driver.complete(try #require(driver.open.first { $0.batch == small }))
    }
    #expect(driver.sent(of: large) == sent)
  }

  @Test("a node gets only the tasks that it can start soon, but never runs out of work")
  func shrinks() {
    // 20,000 tasks a second.
    var bench = Bench(["a": VirtualNode(work: .microseconds(50))])
    _ = bench.batch(of: 200_000)
    bench.run(until: .zero + .seconds(2))
    let before = bench.done
    var least = Int.max
    var most = 0
    for tenth in 21...40 {
      bench.run(until: .zero + .milliseconds(Int64(tenth) * 100))
      least = min(least, bench.inFlight("a"))
      most = max(most, bench.inFlight("a"))
    }
    #expect(most < 1_500 && least > 0, "\(least) to \(most)")
    #expect(bench.done - before >= 39_000, "\(bench.done - before) in two seconds")
  }

  @Test("a one-task batch waits only briefly while a very large batch runs")
  func smallBatch() {
    var bench = Bench(["a": VirtualNode(work: .microseconds(50))])
    _ = bench.batch(of: 200_000)
    bench.run(until: .zero + .seconds(2))
    let began = bench.driver.now
    let id = bench.batch(of: 1)
    while bench.driver.ended[id] == nil, bench.driver.now < began + .seconds(1) {
      bench.run(until: bench.driver.now + .milliseconds(1))
    }
    #expect(bench.driver.now - began < .milliseconds(60), "\(bench.driver.now - began)")
  }

  @Test("I/O-bound tasks quickly fill a node's whole capacity")
  func waitingTasks() {
    var bench = Bench(["a": VirtualNode(work: .microseconds(5), pause: .seconds(10))])
    _ = bench.batch(of: 10_000)
    bench.run(until: .zero + .milliseconds(600))
    #expect(bench.inFlight("a") == 10_000)
  }

  @Test("I/O-bound tasks quickly fill a node that ran short tasks before, although none of them has finished")
  func waitingAfterShort() {
    var bench = Bench(["a": VirtualNode(work: .microseconds(50))])
    _ = bench.batch(of: 60_000)
    bench.run(until: .zero + .milliseconds(3_050))
    #expect(bench.done == 60_000)
    bench.nodes["a"] = VirtualNode(work: .microseconds(5), pause: .seconds(60))
    _ = bench.batch(of: 9_000)
    bench.run(until: bench.driver.now + .seconds(2))
    #expect(bench.inFlight("a") >= 8_900, "\(bench.inFlight("a"))")
  }

  @Test("a node with high latency gets enough tasks to stay busy")
  func highLatency() {
    // At 20,000 tasks per second and a 200 ms round trip, 4,000 tasks must be in flight.
    var bench = Bench(["a": VirtualNode(work: .microseconds(50), latency: .milliseconds(100))])
    _ = bench.batch(of: 400_000)
    bench.run(until: .zero + .seconds(6))
    let before = bench.done
    bench.run(until: .zero + .seconds(8))
    #expect(bench.done - before >= 36_000, "\(bench.done - before) in two seconds")
  }

  @Test("a node gets fewer tasks when it slows down, and more when it speeds up")
  func follows() {
    var bench = Bench(["a": VirtualNode(work: .microseconds(50))])
    _ = bench.batch(of: 400_000)
    bench.run(until: .zero + .seconds(2))
    bench.nodes["a"]!.work = .microseconds(200)
    bench.run(until: .zero + .seconds(5))
    let slow = bench.inFlight("a")
    #expect(slow <= 500, "\(slow)")
    bench.nodes["a"]!.work = .microseconds(20)
    bench.run(until: .zero + .seconds(7))
    let before = bench.done
    bench.run(until: .zero + .seconds(8))
    #expect(bench.done - before >= 45_000, "\(bench.done - before) in a second")
  }

  @Test("two nodes, one ten times as fast, are both kept busy")
  func uneven() {
    var bench = Bench([
      "fast": VirtualNode(work: .microseconds(40)), "slow": VirtualNode(work: .microseconds(400)),
    ])
    _ = bench.batch(of: 200_000)
    bench.run(until: .zero + .seconds(2))
    let before = bench.done
    bench.run(until: .zero + .seconds(4))
    #expect(bench.done - before >= 52_000, "\(bench.done - before) in two seconds")
  }
}
