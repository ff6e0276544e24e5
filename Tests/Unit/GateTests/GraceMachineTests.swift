import Clockwork
import Gate
import Messages
import Testing

@Suite("A node's grace period") struct GraceMachineTests {
  private var machine = GraceMachine(grace: .seconds(60))

  private func at(_ seconds: Int) -> Instant { .zero + .seconds(seconds) }

  @Test("tasks stop in silence, and get an extension only on evidence", arguments: [false, true])
  mutating func verdict(isGone: Bool) {
    machine.detached(at: at(0))
    if isGone { machine.coordinatorIsGone() }
    #expect(machine.needsEvidence == !isGone && machine.wake(at: at(59)) == nil)
    #expect(machine.wake(at: at(60)) == (isGone ? .extend : .stop) && machine.deadline == nil)
  }

  @Test("evidence about one process says nothing about its successor")
  mutating func successor() {
    machine.detached(at: at(0))
    machine.coordinatorIsGone()
    machine.attached(isOnProbation: false, at: at(50))
    machine.coordinatorIsGone()
    #expect(machine.deadline == nil)
    machine.detached(at: at(51))
    #expect(machine.wake(at: at(110)) == nil && machine.wake(at: at(111)) == .stop)
  }

  @Test("a re-attachment whose response is lost does not restart the grace period")
  mutating func lostResponse() {
    machine.detached(at: at(0))
    machine.attached(isOnProbation: true, at: at(59))
    #expect(machine.wake(at: at(60)) == nil)
    machine.detached(at: at(59) + GraceLimits.probationAckTimeout)
    #expect(machine.wake(at: at(62)) == .stop)
  }

  @Test("a stall counts as an outage if the connection then breaks", arguments: [false, true])
  mutating func brokenAfterStall(isSuspended: Bool) {
    let stall = isSuspended ? Stall(suspended: .seconds(50)) : Stall(frozen: .seconds(50))
    machine.resumed(after: stall, isAttached: true, at: at(100))
    machine.detached(at: at(103))
    #expect(machine.deadline == at(111))
  }

  @Test(
    "a stall costs nothing if the connection holds", arguments: [false, true])
  mutating func shortStall(holds: Bool) {
    machine.resumed(after: Stall(frozen: .seconds(4)), isAttached: true, at: at(100))
    if holds { #expect(machine.wake(at: at(105)) == .recovered) }
    machine.detached(at: at(105))
    #expect(machine.deadline == at(holds ? 165 : 157))
  }

  @Test("the stop time includes the extension as soon as it is earned, so a stall across the verdict costs no task")
  mutating func earnedExtension() {
    machine.detached(at: at(0))
    #expect(machine.stopTime(extendedBy: .seconds(100)) == at(60))
    machine.coordinatorIsGone()
    #expect(machine.stopTime(extendedBy: .seconds(100)) == at(160))
  }

  @Test("tasks stop before they are unknown, also if the node stalls just before it would notice a cut cable")
  func stallAfterCut() {
    let stallStart = at(0) + GraceLimits.noticeTime
    for seconds in 0...100 where .seconds(seconds) <= Stall.limit(grace: .seconds(60)) {
      var machine = machine
      let end = stallStart + .seconds(seconds)
      machine.resumed(after: Stall(frozen: .seconds(seconds)), isAttached: true, at: end)
      machine.detached(at: end + GraceLimits.probationAckTimeout)
      let stopped =
        max(end + GraceLimits.probationAckTimeout, machine.deadline ?? .distantFuture) + GraceLimits.killTime
      #expect(stopped <= at(60) + GraceLimits.stopMargin, "after a stall of \(seconds) s")
    }
  }

  @Test("the time in which the machine was suspended counts toward the grace period and the extension")
  mutating func suspendedInOutage() {
    machine.detached(at: at(0))
    machine.coordinatorIsGone()
    machine.resumed(after: Stall(frozen: .seconds(5), suspended: .seconds(20)), isAttached: false, at: at(10))
    #expect(machine.wake(at: at(39)) == nil && machine.wake(at: at(45)) == .extend)
    #expect(machine.stopTime(extendedBy: .seconds(100)) == at(140))
    machine.resumed(after: Stall(suspended: .seconds(30)), isAttached: false, at: at(50))
    #expect(machine.deadline == nil && machine.stopTime(extendedBy: .seconds(100)) == at(110))
    machine.attached(isOnProbation: false, at: at(60))
    #expect(machine.stopTime(extendedBy: .zero) == nil)
  }

  @Test("a re-attachment that lasts ends the outage")
  mutating func recovery() {
    machine.detached(at: at(0))
    machine.attached(isOnProbation: true, at: at(59))
    #expect(machine.wake(at: at(59) + GraceLimits.probation) == .recovered && machine.deadline == nil)
    machine.detached(at: at(70))
    #expect(machine.deadline == at(130))
  }
}
