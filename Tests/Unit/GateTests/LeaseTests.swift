import Clockwork
import Gate
import Messages
import Seeds
import Testing

/// A lease is a node's right to use a host's limit. Its debt records recent requests, which still count against the
/// rate after the lease moves to another node.
struct LeaseTests {
  @Test(arguments: [2.0, 5, 20, 300], [0, 0.08]) func nodesShareARate(rate: Double, connectTime: Double) {
    let world = GateWorld(nodes: 4)
    world.connectTime = { connectTime }
    for node in 0..<4 { world.redirect(Int(rate * 8), TaskLimit(ratePerSecond: rate), on: node) }
    world.run(for: 15)
    #expect(abs(world.count(4..<14) - rate * 10) <= rate * 0.5)
    if rate <= 20 { #expect(world.peakCount(within: 1) <= rate + 1) }
    #expect(Set(world.arrivals.map(\.node)).count == 4)
  }

  @Test(arguments: [1, 2, 20]) func nodesShareSlots(slots: Int) {
    let world = GateWorld(nodes: 3)
    world.responseTime = { 0.1 }
    for node in 0..<3 { world.redirect(slots * 60, TaskLimit(concurrency: slots), on: node) }
    world.run(for: 5)
    #expect(world.peakInFlight == slots)
    #expect(world.arrivals.count >= slots * 48)
    #expect(Set(world.arrivals.map(\.node)).count == 3)
  }

  @Test func slowRateRotatesAndSurvivesRestarts() {
    let world = GateWorld(nodes: 3)
    for node in 0..<3 { world.redirect(30, TaskLimit(ratePerSecond: 1.0 / 60), on: node) }
    for _ in 0..<12 {
      world.run(for: 97)
      world.restartCoordinator()
    }
    #expect(world.peakCount(within: 59.8) == 1)
    #expect(world.arrivals.count == 20)
    #expect(Set(world.arrivals.map(\.node)).count == 3)
  }

  @Test func debtSurvivesARestartBetweenReleaseAndGrant() {
    let world = GateWorld(nodes: 2)
    world.redirect(1, TaskLimit(ratePerSecond: 0.1), on: 0)
    world.run(for: 1)
    world.withGate(0) { $0.drain(at: world.now, into: &$1) }
    world.run(for: 1)
    world.restartCoordinator()
    world.redirect(1, TaskLimit(ratePerSecond: 0.1), on: 1)
    world.run(for: 10)
    #expect(world.arrivals.count == 2)
    #expect(world.peakCount(within: 9.8) == 1)
  }

  @Test func debtOfManyUnusedLeasesIsKeptUntilItIsSettled() throws {
    var table = LeaseTable()
    var effects = [LeaseTable.Effect]()
    let session = table.open(node: 1, at: .zero, into: &effects)
    table.startGranting(at: .zero, into: &effects)
    let debt = [PaceMark(point: .requestStart, rate: 0.1, age: .seconds(1))]
    let keys = (1...21_000).map { TaskKey(hash: $0) }
    let reports = keys.flatMap {
      [LeaseReport.want($0, interval: .seconds(10)), .release($0, SlotUsage(), debt: debt)]
    }
    table.receive(reports[...], from: session, at: .zero, into: &effects)
    #expect(table.keyCount == keys.count)
    effects = []
    let last = keys[keys.count - 1]
    table.receive([.want(last, interval: .seconds(10))], from: session, at: .zero + .seconds(2), into: &effects)
    guard case .order(_, .grant(_, _, let marks))? = effects.first else { throw CancellationError() }
    #expect(marks.contains { $0.point == .requestStart && $0.age == .seconds(3) })
    for _ in 0..<20 { table.wake(at: .zero + .seconds(11), into: &effects) }
    #expect(table.keyCount == 1)
  }

  @Test func unresponsiveLeaseHolderIsReportedWhileAnotherNodeWaits() {
    var table = LeaseTable()
    var effects = [LeaseTable.Effect]()
    let key = TaskKey(hash: 1)
    let sessions = [1, 2].map { table.open(node: $0, at: .zero, into: &effects) }
    func receive(_ reports: [LeaseReport], from node: Int, at second: Int) {
      table.receive(reports[...], from: sessions[node - 1], at: .zero + .seconds(second), into: &effects)
    }
    func holder(at second: Int) -> LeaseTable.SilentHolder? {
      table.silentHolder(of: key, at: .zero + .seconds(second))
    }
    table.startGranting(at: .zero, into: &effects)
    receive([.want(key, interval: .zero)], from: 1, at: 0)
    #expect(holder(at: 20) == nil, "nobody waits")
    receive([.want(key, interval: .zero)], from: 2, at: 1)
    #expect(holder(at: 2) == nil && holder(at: 3)?.node == 1)
    #expect(table.keysOfQuietNodes(at: .zero + .seconds(3), upTo: 1) == [key])

    // Node 1 releases the lease, but still occupies a concurrency slot.
    receive([.release(key, SlotUsage(tasks: 1, requests: 1), debt: [])], from: 1, at: 4)
    #expect(holder(at: 10) == nil && holder(at: 11)?.node == 1)
    receive([], from: 2, at: 60)
    let expiry = holder(at: 60)?.expiry ?? .zero
    table.wake(at: expiry + .milliseconds(-1), into: &effects)
    #expect(!effects.contains(.expired(sessions[0])))
    table.wake(at: expiry, into: &effects)
    #expect(effects.contains(.expired(sessions[0])) && holder(at: 80) == nil)
  }

  @Test func slowBatchOnAnotherNodeDoesNotSlowAFastOne() {
    let world = GateWorld(nodes: 2)
    world.redirect(300, TaskLimit(ratePerSecond: 20), on: 0)
    world.redirect(10, TaskLimit(ratePerSecond: 0.2), on: 1, tag: 1)
    world.run(for: 12)
    #expect(world.count(1..<11) >= 190)
    #expect(world.count(0..<12, tag: 1) == 2)
  }

  @Test func leaseOutlivesItsChannelByAMinuteAndThenMoves() {
    let world = GateWorld(nodes: 2)
    world.submit(500, TaskLimit(ratePerSecond: 2), tag: 0)
    world.run(for: 9)
    world.nodes[0].isConnected = false
    world.submit(500, TaskLimit(ratePerSecond: 2), on: 1, tag: 1)
    world.run(for: 80)
    #expect(world.count(9..<69, tag: 0) >= 119)
    #expect(world.count(75..<85, tag: 1) >= 19)
    #expect(world.peakCount(within: 1) <= 3)
  }

  @Test func nodeStalledPastExpiryDoesNotUseItsOldLease() {
    let world = GateWorld(nodes: 2)
    for node in 0..<2 { world.submit(300, TaskLimit(ratePerSecond: 10), on: node) }
    world.run(for: 0.2)
    world.nodes[0].stalledUntil = world.now + .seconds(70)
    world.run(for: 140)
    #expect(world.peakCount(within: 1) <= 11)
    #expect(world.arrivals.count == 600)
  }

  @Test func endedNodeFreesItsLeaseButNotItsDebt() {
    let world = GateWorld(nodes: 2)
    world.submit(1, TaskLimit(ratePerSecond: 0.1))
    world.run(for: 1)
    world.nodes[0].isConnected = false
    world.withTable { $0.nodeEnded(0, at: world.now, into: &$1) }
    world.run(for: 1)
    world.submit(1, TaskLimit(ratePerSecond: 0.1), on: 1)
    world.run(for: 10)
    #expect(world.count(10..<12) == 1)
  }

  @Test(arguments: Seeds.of(UInt64(1)...40)) func limitsHoldAndWorkEndsUnderRandomFaults(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    let world = GateWorld(nodes: .random(in: 1...5, using: &random), seed: seed)
    let rate = Double(Int.random(in: 1...20, using: &random))
    let slots = Int.random(in: 1...6, using: &random)
    world.connectTime = { [unowned world] in .random(in: -1...0.5, using: &world.random) }
    world.responseTime = { [unowned world] in .random(in: 0...0.3, using: &world.random) }
    var expected = 0
    for _ in 0..<25 {
      let node = Int.random(in: world.nodes.indices, using: &random)
      let limit = TaskLimit(ratePerSecond: Bool.random(using: &random) ? rate : rate / 2, concurrency: slots)
      let choice = Int.random(in: 0..<7, using: &random)
      switch choice {
      case 0, 1: world.after(0, on: node) { world.submit(3, limit, on: node, steps: 2) }
      case 2, 3: world.after(0, on: node) { world.redirect(6, limit, on: node) }
      case 4: world.nodes[node].stalledUntil = world.now + .seconds(2)
      case 5: world.connect(node)
      default: if world.nodes.allSatisfy({ $0.stalledUntil < world.now }) { world.restartCoordinator() }
      }
      if choice < 4 { expected += 6 }
      world.run(for: .random(in: 0.01...1, using: &random))
    }
    world.run(for: 300)
    #expect(world.peakCount(within: 1) <= rate + 1)
    #expect(world.peakInFlight <= slots)
    #expect(world.arrivals.count == expected)
    #expect(world.table.keyCount == 0)
    #expect(world.nodes.allSatisfy { $0.gate.keyCount == 0 })
  }

  @Test func streamDeliversOnceAndInOrderOverLossyMessages() {
    var random = SplitMix64(seed: 1)
    var sender = LeaseStream<Int>()
    var receiver = LeaseStream<Int>()
    var messages = [(offset: Int, items: [Int])]()
    var delivered = [Int]()
    for item in 0..<500 {
      sender.append(item)
      messages.append((sender.offset, sender.nextItems()))
      let message = messages.suffix(item == 499 ? 1 : 5).randomElement(using: &random)!
      delivered += receiver.accept(message.items, from: message.offset, acknowledging: 0)
      if Bool.random(using: &random) { _ = sender.accept([Int](), from: 0, acknowledging: receiver.received) }
    }
    #expect(delivered == Array(0..<500))
  }
}
