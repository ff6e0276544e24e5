import Batch
import Clockwork
import Messages
import Testing

/// Tests the suspension of a node whose tasks fail there but succeed on its peers. A suspended node gets only probes
/// (single trial tasks) of that task type.
@Suite struct FailureSuspensionTests {
  /// Returns three nodes, of which `c` is suspended and reported as impaired.
  private func farmWithBrokenNode() -> Farm {
    var farm = Farm()
    farm.breakNodes("c")
    farm.complete(40)
    #expect(Array(farm.problems.keys) == ["c"])
    return farm
  }

  @Test("a node that fails each task at once gets only probes, with backoff", arguments: [1, 2, 8])
  func failsFast(slots: Int) throws {
    var farm = Farm(slots: slots)
    farm.breakNodes("c")
    let batch = farm.complete(150 * slots)
    let probes = farm.attempts(on: "c", of: batch).map { $0.at - .zero }.filter { $0 > .milliseconds(100) }
    #expect(probes.map { Int($0.inSeconds) } == [1, 3, 7, 15])
    #expect(try #require(farm.counts(batch)).error <= max(6, 3 * slots) + 2 + probes.count)
    #expect(farm.driver.impairments == ["c"] && farm.driver.scheduler.countersAreConsistent())
    #expect(
      farm.problems["c"]?.hasPrefix("its 'w' tasks fail, but succeed on other nodes (internal: no database).") == true)
  }

  @Test("invalid tasks that fail before a peer's first success do not hide a broken node", arguments: 0..<10)
  func someBadTasks(offset: Int) {
    var farm = Farm()
    farm.run = { $0.node == "c" || $0.index % 10 == offset ? .failing() : Farm.Run(duration: .seconds(2)) }
    let batch = farm.complete(300)
    #expect(farm.attempts(on: "c", of: batch).count <= 30 && Array(farm.problems.keys) == ["c"])
  }

  @Test("two broken nodes out of five are both detected")
  func twoBrokenNodes() throws {
    var farm = Farm(["a", "b", "c", "d", "e"])
    farm.breakNodes("c", "d")
    let batch = farm.complete(300)
    #expect(try #require(farm.counts(batch)).error <= 40 && farm.problems.keys.sorted() == ["c", "d"])
  }

  @Test("a node that cannot run the failing tasks does not count as a peer")
  func pools() {
    var farm = Farm()
    farm.run = { $0.node == "c" ? .good : .failing(after: .milliseconds(100)) }
    _ = farm.submit(100, pool: "y")
    farm.finish(farm.submit(160, pool: "x"))
    #expect(farm.driver.now < .zero + .seconds(4.2) && farm.driver.impairments.isEmpty)
  }

  @Test("a corrected job that succeeds on another node does not mark the first node as impaired")
  func debugging() {
    var farm = Farm()
    farm.run = { _ in .failing() }
    for _ in 0..<6 {
      farm.pass(.seconds(1.5))
      farm.complete(1)
    }
    farm.pass(.seconds(1))
    farm.breakNodes()
    farm.complete(1)
    #expect(farm.attempts.map(\.node) == ["a", "a", "a", "a", "a", "a", "b"] && farm.driver.impairments.isEmpty)
  }

  @Test("with retries, no task fails, because a probe is a task that has not run")
  func retries() {
    var farm = Farm()
    farm.breakNodes("c")
    let batch = farm.complete(300, attempts: 2)
    #expect(farm.counts(batch)?.ok == 300)
  }

  @Test("the retries of a lone task visit the other nodes first")
  func loneTask() {
    var farm = Farm()
    farm.breakNodes("a", "b")
    let batch = farm.complete(1, attempts: 3)
    #expect(farm.counts(batch)?.ok == 1 && farm.attempts.map(\.node) == ["a", "b", "c"])
  }

  @Test("the retries of one bad task suspend no node, even if no other node is free")
  func oneBadTask() {
    var farm = Farm(slots: 1)
    farm.run = { Farm.Run(duration: .seconds($0.node == "a" ? 0.3 : 600)) }
    _ = farm.submit(3)
    farm.pass(.seconds(1))
    farm.run = { _ in .failing() }
    let bad = farm.complete(1, attempts: 6)
    farm.breakNodes()
    let good = farm.submit(2)
    farm.pass(.seconds(0.9))
    #expect(farm.attempts(on: "a", of: bad).count == 6 && farm.counts(good)?.ok == 2)
  }

  @Test("a broken node that may not be suspended has a warning until it succeeds")
  func secondBrokenNode() {
    var farm = Farm()
    farm.breakNodes("b", "c", with: .failing(after: .milliseconds(100)))
    farm.complete(300)
    let warnings = farm.driver.scheduler.taskWarnings
    #expect(farm.problems.count == 1 && Set(farm.problems.keys).union(warnings.keys) == ["b", "c"])
    #expect(warnings.values.map { $0.text.contains("It still gets them") && $0.quotes.count == 1 } == [true])
    farm.breakNodes()
    farm.complete(30)
    #expect(farm.driver.scheduler.taskWarnings.isEmpty)
  }

  @Test("a node that cannot start a worker has a warning until a success or a restart", arguments: [false, true])
  func workerStart(restarts: Bool) {
    var farm = Farm()
    var unstarted = Farm.Run.failing(.workerCrashed, lacking: "interpreter")
    unstarted.error?.mayHaveActed = false
    farm.breakNodes("c", with: unstarted)
    let batch = farm.complete(30)
    #expect(farm.counts(batch)?.ok == 30 && farm.problems.isEmpty)
    #expect(farm.driver.scheduler.taskWarnings.mapValues { $0.text.contains("no interpreter") } == ["c": true])
    farm.breakNodes()
    farm.start("c", process: restarts ? 2 : 1)
    #expect(farm.driver.scheduler.taskWarnings.isEmpty == restarts)
    farm.complete(30)
    #expect(farm.driver.scheduler.taskWarnings.isEmpty)
  }

  @Test("the delay between probes is capped at five minutes")
  func longestDelay() {
    var farm = Farm()
    farm.run = { $0.node == "c" ? .failing() : Farm.Run(duration: .seconds(100)) }
    let batch = farm.complete(80)
    let times = farm.attempts(on: "c", of: batch).map(\.at)
    #expect(zip(times, times.dropFirst()).suffix(2).allSatisfy { 300..<302 ~= ($1 - $0).inSeconds })
  }

  @Test("five failures suspend a node, but four do not", arguments: [4, 5])
  func fewFailures(count: Int) {
    var farm = Farm(slots: 1)
    farm.breakNodes("a")
    // A single task goes to the first node.
    for _ in 0..<count + 1 { farm.complete(1) }
    #expect(farm.attempts.last?.node == (count == 4 ? "a" : "b"))
  }

  @Test(
    "HTTP error statuses and errors caused by the task itself suspend no node",
    arguments: [ErrorCode.httpStatus, .badArguments, .tooLarge, .assertion])
  func noEvidence(_ code: ErrorCode) throws {
    var farm = Farm()
    farm.breakNodes("c", with: .failing(code))
    let batch = farm.complete(300)
    #expect(try #require(farm.counts(batch)).error > 200 && farm.driver.impairments.isEmpty)
  }

  @Test(
    "an HTTP error ends a failure streak, but a task error does not", arguments: [ErrorCode.httpStatus, .assertion])
  func interruptions(_ code: ErrorCode) {
    var farm = Farm(slots: 1)
    farm.run = { $0.node != "c" ? .good : .failing($0.index.isMultiple(of: 3) ? code : .internal) }
    farm.complete(300)
    #expect(farm.driver.impairments == (code == .assertion ? ["c"] : []))
  }

  @Test(
    "tasks that fail everywhere mark no node as impaired, and take at most 5% longer", arguments: [50, 90, 100],
    [(2, 1), (2, 300), (16, 1), (16, 300)])
  func badList(percent: Int, _ shape: (slots: Int, failureMilliseconds: Int)) {
    // Sums over several seeds, because task order alone changes the duration of one job by more than 5%.
    let times = [true, false].map { suspendsNodes in
      (UInt64(0)..<5).reduce(0.0) { seconds, seed in
        var generator = SplitMix64(seed: seed)
        let fails = (0..<600).map { _ in Int.random(in: 0..<100, using: &generator) < percent }
        var farm = Farm(slots: shape.slots, suspendsNodes: suspendsNodes)
        farm.run = { fails[$0.index] ? .failing(after: .milliseconds(shape.failureMilliseconds)) : .good }
        let batch = farm.complete(fails.count)
        #expect(farm.counts(batch)?.error == fails.count { $0 } && farm.driver.impairments.isEmpty)
        return seconds + (farm.driver.now - .zero).inSeconds
      }
    }
    #expect(times[0] <= times[1] * 1.05)
  }

  @Test("when all tasks begin to fail, the peers' earlier successes cause no suspension")
  func sharedOutage() {
    var farm = Farm(slots: 8)
    farm.run = { $0.index < 300 && $0.index != 0 ? .good : .failing(after: .seconds(10)) }
    farm.complete(300 + 240)
    #expect(farm.driver.now < .zero + .seconds(115) && farm.driver.impairments.isEmpty)
  }

  @Test("the failures of an earlier job do not hide a broken node")
  func earlierJob() throws {
    var farm = Farm()
    farm.breakNodes("a", "b", "c")
    farm.complete(300)
    farm.breakNodes("c")
    let batch = farm.complete(300)
    #expect(try #require(farm.counts(batch)).error <= 12)
  }

  @Test("a node that joins a job of failing and slow tasks is not reported as impaired while its slow tasks run")
  func lateNode() {
    for seed in UInt64(0)..<10 {
      var generator = SplitMix64(seed: seed)
      let fails = (0..<1_500).map { _ in Bool.random(using: &generator) }
      var farm = Farm(["a", "b"], slots: 50)
      farm.run = { fails[$0.index] ? .failing() : Farm.Run(duration: .seconds(10 + $0.index % 10)) }
      let batch = farm.submit(fails.count)
      farm.pass(.seconds(35))
      farm.start("c", process: 1)
      farm.finish(batch)
      #expect(farm.driver.impairments.isEmpty)
    }
  }

  @Test("a node is not reported as impaired before a peer has succeeded")
  func needsWitness() {
    var farm = Farm()
    farm.run = { $0.node == "c" ? .failing() : Farm.Run(duration: .seconds(60)) }
    _ = farm.submit(100)
    farm.pass(.seconds(59))
    #expect(farm.problems.isEmpty && farm.attempts.count { $0.node == "c" } < 15)
    farm.pass(.seconds(2))
    #expect(farm.driver.impairments == ["c"])
  }

  @Test("tasks with a key stay on their node, and are neither evidence nor probes")
  func keys() {
    var farm = Farm()
    farm.breakNodes("c")
    let first = farm.complete(60, hasKeys: true)
    #expect(farm.problems.isEmpty && farm.attempts(on: "c", of: first).count >= 10)
    farm.complete(40)
    farm.breakNodes()
    farm.pass(.seconds(60))
    let second = farm.complete(60, hasKeys: true)
    #expect(Set(farm.attempts(on: "c", of: second).map(\.index)) == Set(farm.attempts(on: "c", of: first).map(\.index)))
    #expect(Array(farm.problems.keys) == ["c"])
  }

  @Test("a suspended node still runs other types, and tasks that no other node can run")
  func lastResort() {
    var farm = farmWithBrokenNode()
    farm.breakNodes()
    let other = farm.complete(30, type: "v")
    #expect(farm.attempts(on: "c", of: other).count == 10 && !farm.problems.isEmpty)
    for name in ["a", "b"] { farm.driver.node(name, .draining, types: ["w"]) }
    let batch = farm.complete(4)
    #expect(farm.counts(batch)?.ok == 4 && farm.driver.now < .zero + .seconds(6))
  }

  @Test("a success, a restart or a long probe restores the node", arguments: ["success", "restart", "long probe"])
  func restored(by cause: String) {
    var farm = farmWithBrokenNode()
    farm.run = { _ in Farm.Run(duration: .seconds(cause == "long probe" ? 3_600 : 0.3)) }
    if cause == "restart" { farm.start("c", process: 2) } else { farm.pass(.seconds(10)) }
    let batch = farm.submit(30)
    farm.pass(.milliseconds(200))
    #expect(farm.attempts(on: "c", of: batch).count == (cause == "restart" ? 2 : 1))
    farm.pass(.milliseconds(900))
    #expect(farm.attempts(on: "c", of: batch).count >= 2 && farm.problems.isEmpty)
  }

  @Test("a probe that fails as slowly as earlier tasks does not restore the node")
  func slowFailures() {
    var farm = Farm()
    farm.breakNodes("c", with: .failing(after: .seconds(3)))
    let batch = farm.complete(900)
    #expect(farm.attempts(on: "c", of: batch).count <= 13 && farm.driver.impairments == ["c"])
  }

  @Test("at most half of the nodes are suspended, even after one has left")
  func half() {
    var farm = Farm(["a", "b", "c", "d"])
    farm.breakNodes("b", "c", "d", with: .failing(after: .milliseconds(300)))
    farm.complete(1_000)
    #expect(farm.problems.count == 2)
    farm.driver.take(.nodeGone(name: "a"))
    #expect(farm.problems.count == 1)
  }
}
