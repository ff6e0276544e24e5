import Clockwork
import Gate
import Messages
import Testing

struct HostGateTests {
  @Test(arguments: [2.0, 7, 20, 35, 200, 5_000]) func rateIsReachedButNotExceededWithLateTimers(rate: Double) {
    let world = GateWorld()
    let seconds = rate > 1_000 ? 2.0 : 10
    world.timerLateness = 0.015
    world.submit(Int(rate * (seconds + 1.2)), TaskLimit(ratePerSecond: rate))
    world.run(for: seconds + 1)
    #expect(abs(world.count(0.7..<seconds + 0.7) / seconds - rate) <= rate * 0.03)
    if rate <= 20 { #expect(world.peakCount(within: 1) <= rate + 1) }
    #expect(world.messages <= 2)
  }

  @Test func requestsDelayedAfterAdmissionDoNotBurst() {
    let world = GateWorld()
    world.connectTime = { [unowned world] in 4 - world.seconds }
    world.submit(200, TaskLimit(ratePerSecond: 10))
    world.run(for: 15)
    #expect(world.peakCount(within: 1) <= 11)
    #expect(world.count(4.5..<14.5) >= 98)
  }

  @Test func slowHandshakesCostNoThroughput() {
    let world = GateWorld()
    world.connectTime = { [unowned world] in .random(in: 0.2...0.4, using: &world.random) }
    world.submit(300, TaskLimit(ratePerSecond: 20))
    world.run(for: 12)
    #expect(world.peakCount(within: 1) <= 21)
    #expect(world.count(1..<11) >= 190)
  }

  @Test func everyStepOfAFlowCounts() {
    let world = GateWorld()
    world.submit(50, TaskLimit(ratePerSecond: 10, concurrency: 3), steps: 4)
    world.run(for: 21)
    #expect(world.arrivals.count == 200)
    #expect(world.peakCount(within: 1) <= 11)
  }

  @Test func differentRatesStayWithinTheirOwnAndTheHighest() {
    let world = GateWorld()
    world.submit(100, TaskLimit(ratePerSecond: 4), tag: 1)
    world.submit(200, TaskLimit(ratePerSecond: 10), tag: 2)
    world.run(for: 11)
    #expect(world.peakCount(within: 1) <= 11)
    #expect(world.peakCount(within: 1, tag: 1) <= 5)
    #expect(world.count(1..<11) >= 98)
  }

  @Test func differentConcurrenciesStayWithinTheHighest() {
    let world = GateWorld()
    world.submit(50, TaskLimit(concurrency: 2), tag: 1)
    world.submit(50, TaskLimit(concurrency: 5), tag: 2)
    world.run(for: 1)
    #expect(world.peakInFlight == 5)
    #expect(world.peakCount(within: 0.009, tag: 1) == 2)
  }

  @Test func tasksStartByPriorityAndThenByArrival() {
    let world = GateWorld()
    for (tag, priority) in [0, 5, 0, -1, 5].enumerated() {
      world.submit(1, TaskLimit(concurrency: 1), priority: priority, tag: tag)
    }
    world.run(for: 1)
    #expect(world.arrivals.map(\.tag) == [1, 4, 0, 2, 3])
  }

  @Test func cancelledClaimsDoNotCountAgainstTheRate() {
    let world = GateWorld()
    world.submit(300, TaskLimit(ratePerSecond: 10))
    for claim in world.nodes[0].waiting.keys where claim.id % 30 != 0 {
      world.withGate(0) { $0.leave(claim, at: world.now, into: &$1) }
    }
    world.run(for: 1)
    #expect(world.arrivals.count == 10)
  }

  @Test func changedLimitAppliesToWaitingClaims() {
    let world = GateWorld()
    world.submit(11, TaskLimit(ratePerSecond: 1.0 / 3_600), steps: 0)
    world.run(for: 1)
    for claim in world.nodes[0].waiting.keys {
      let terms = Claim.Terms(limit: TaskLimit(ratePerSecond: 2))
      world.withGate(0) { $0.change(claim, to: terms, at: world.now, into: &$1) }
    }
    world.run(for: 2.2)
    #expect(world.nodes[0].waiting.count == 5)
  }

  @Test func pauseHoldsTasksWithoutALimitOrALease() {
    let world = GateWorld()
    world.nodes[0].isConnected = false
    world.withGate(0) { $0.pause(GateWorld.host, until: world.now + .seconds(30), at: world.now, into: &$1) }
    world.run(for: 10)
    world.submit(3, TaskLimit())
    #expect(world.nodes[0].gate.holdReason(GateWorld.host, at: world.now) == .backoff)
    world.run(for: 21)
    #expect(world.count(30..<30.1) == 3)
  }

  @Test func pauseHoldsRedirectsUnderAFixedLimit() {
    let world = GateWorld()
    world.withGate(0) { $0.pause(GateWorld.host, until: world.now + .seconds(30), at: world.now, into: &$1) }
    world.redirect(10, TaskLimit(ratePerSecond: 5), on: 0)
    world.run(for: 40)
    #expect(world.count(0..<30) == 0 && world.count(30..<40) == 10)
  }

  @Test func idleKeysAreRemovedFromTheGateAndTheLeaseTable() {
    let world = GateWorld()
    for key in 0..<500 { world.submit(1, TaskLimit(ratePerSecond: 2), key: TaskKey(hash: UInt64(key)), steps: 0) }
    world.run(for: 1)
    #expect(world.table.keyCount == 500)
    world.run(for: 3)
    #expect(world.table.keyCount == 0)
    #expect(world.nodes[0].gate.keyCount == 0)
  }
}
