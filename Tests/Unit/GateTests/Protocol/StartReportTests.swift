import Clockwork
import Gate
import Messages
import Testing

struct StartReportTests {
  private let held = [HeldTask(index: 7, reason: .limit), HeldTask(index: 3, reason: .limit), HeldTask(index: 9)]

  private func time(_ milliseconds: Int) -> Instant { .zero + .milliseconds(milliseconds) }

  /// A machine that has reported `held` at time 0.
  private func reported(isUrgent: Bool = false) -> StartReportMachine {
    var machine = StartReportMachine()
    machine.isUrgent = isUrgent
    #expect(machine.begin(isPickedUp: true, at: .zero) == .zero)
    #expect(machine.wake(at: .zero) == true)
    #expect(machine.report(of: held)?.map(\.index) == [9, 3, 7])
    #expect(machine.conclude(held, .sent, at: .zero) == time(500))
    return machine
  }

  @Test func shardIsAcknowledgedOnceItsTasksArePickedUp() {
    var machine = StartReportMachine()
    #expect(machine.begin(isPickedUp: false, at: .zero) == time(500))
    #expect(machine.tasksProgressed(at: time(2)) == time(2))
    #expect(machine.wake(at: time(2)) == true)
    #expect(machine.report(of: []) == [])
    #expect(machine.conclude([], .sent, at: time(2)) == nil)
    #expect(machine.wake(at: time(500)) == false)
  }

  @Test func onlyChangesThatResultsDoNotShowAreReported() {
    var machine = reported()
    #expect(machine.report(of: held) == nil)
    #expect(machine.report(of: Array(held.dropLast())) != nil)
    machine.taskEnded(9)
    #expect(machine.report(of: Array(held.dropLast())) == nil)
    #expect(machine.report(of: [held[0], HeldTask(index: 3, reason: .backoff)]) != nil)
  }

  @Test(arguments: [false, true]) func urgentStartsAreReportedSooner(isUrgent: Bool) {
    var machine = reported(isUrgent: isUrgent)
    #expect(machine.tasksProgressed(at: time(20)) == (isUrgent ? time(30) : nil))
    #expect(machine.tasksProgressed(at: time(25)) == nil)
  }

  @Test func reportIsRepeatedAfterCongestion() {
    var machine = reported()
    #expect(machine.wake(at: time(500)) == true)
    #expect(machine.conclude([], .congested, at: time(500)) == time(600))
    #expect(machine.report(of: []) == [])
  }

  @Test func coordinatorThatAttachesGetsTheWholeReport() {
    var machine = reported()
    #expect(machine.begin(isPickedUp: true, at: time(50)) == time(50))
    #expect(machine.report(of: held)?.count == 3)
  }
}
