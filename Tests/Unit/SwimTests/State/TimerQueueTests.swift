import Clockwork
import Testing

@testable import Swim

@Suite("timers")
struct TimerQueueTests {
  @Test("a member that is suspected and refutes repeatedly leaves a bounded number of timers")
  func accusedForEver() {
    var lab = Lab(others: 3)
    for round in 1...20_000 {
      lab.deliver(
        .suspect(Lab.accusation("n1", by: "x", UInt32(round))), .alive(Lab.alive(1, UInt32(round) + 1)))
    }
    #expect(lab.swim.timers.count < 3000)
    // Pruning must keep the timers of active suspicions.
    lab.deliver(.suspect(Lab.accusation("n1", by: "x", 20_001)), .suspect(Lab.accusation("n2", by: "x")))
    lab.pass(.seconds(60))
    #expect(lab.state("n1") == .dead && lab.state("n2") == .dead)
  }

  @Test("the timers that remain after pruning fire in deadline order")
  func order() {
    var queue = TimerQueue()
    for number in 0..<2000 {
      queue.schedule(.relayTimeout(UInt32(number)), at: .zero + .milliseconds(number * 7919 % 2000))
    }
    #expect(queue.needsCompaction)
    queue.compact { if case .relayTimeout(let number) = $0 { number.isMultiple(of: 3) } else { true } }
    #expect(queue.count == 667 && !queue.needsCompaction)
    queue.schedule(.gossip, at: .zero)
    var last = Instant.zero
    var fired = 0
    while let next = queue.nextDeadline, queue.pop(until: next) != nil {
      #expect(next >= last)
      last = next
      fired = fired + 1
    }
    #expect(fired == 668)
  }
}
