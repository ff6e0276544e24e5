import Clockwork
import Loop
import Testing

@Suite struct CoalescingPolicyTests {
  private func at(_ milliseconds: Int) -> Instant { .zero + .milliseconds(milliseconds) }

  @Test("the first output, and the first after a quiet interval, is due at once")
  func quiet() {
    var rule = CoalescingPolicy(interval: .milliseconds(50))
    #expect(rule.deadline(forWorkSince: at(0), at: at(9_000)) == nil)
    rule.recordFlush(at: at(9_000))
    #expect(rule.deadline(forWorkSince: at(0), at: at(9_050)) == nil)
  }

  @Test("output is delayed until the interval ends, but by at most a sixteenth of the work's elapsed time")
  func trickle() {
    var rule = CoalescingPolicy(interval: .milliseconds(50))
    rule.recordFlush(at: at(9_000))
    for time in 9_000..<9_050 { #expect(rule.deadline(forWorkSince: at(0), at: at(time)) == at(9_050)) }
    #expect(rule.deadline(forWorkSince: at(8_840), at: at(9_000)) == at(9_010))
    #expect(rule.deadline(forWorkSince: at(8_990), at: at(9_000)) == nil)
  }
}
