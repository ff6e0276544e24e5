import Clockwork
import Testing

@testable import Batch

@Suite struct OutageTests {
  private let begin = Instant(nanoseconds: 1_000_000_000)

  @Test("the delay between retries doubles up to a maximum, and retries stop after a minute")
  func pauses() {
    var outage = Outage()
    var now = begin
    var pauses: [Duration] = []
    while let pause = outage.nextRetryDelay(at: now, isRefused: false, isLast: false) {
      pauses.append(pause)
      now = now + pause
    }
    #expect(Array(pauses.prefix(6)) == [100, 200, 400, 800, 1_600, 2_000].map { Duration.milliseconds($0) })
    #expect(pauses.allSatisfy { $0 <= .seconds(2) })
    #expect(now - begin >= .seconds(60) && now - begin <= .seconds(62))
  }

  @Test("a response resets the backoff, and consecutive refusals or the node's departure end the retries")
  func ends() {
    var outage = Outage()
    for _ in 0..<10 {
      #expect(outage.nextRetryDelay(at: begin, isRefused: true, isLast: false) == .milliseconds(100))
      #expect(outage.nextRetryDelay(at: begin, isRefused: false, isLast: false) == .milliseconds(200))
      outage.reset()
    }
    for refused in [true, true, false, true, true] {
      #expect(outage.nextRetryDelay(at: begin, isRefused: refused, isLast: false) != nil)
    }
    #expect(outage.nextRetryDelay(at: begin, isRefused: true, isLast: false) == nil)
    outage.reset()
    #expect(outage.nextRetryDelay(at: begin, isRefused: false, isLast: true) != nil)
    #expect(outage.nextRetryDelay(at: begin, isRefused: false, isLast: true) == nil)
  }
}
