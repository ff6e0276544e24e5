import Clockwork
import Testing

@testable import Role

@Suite("Stop signals")
struct StopSignalTests {
  @Test("the first signal requests a stop, others within 150 ms are duplicates, and a later one forces an exit")
  func meaning() {
    var signals = StopSignals()
    let start = Instant(nanoseconds: 5_000_000_000)
    #expect(signals.record(at: start) == .stop)
    #expect(signals.record(at: start) == .ignore)
    #expect(signals.record(at: start + .milliseconds(149)) == .ignore)
    #expect(signals.record(at: start + .milliseconds(150)) == .exitImmediately)
  }
}
