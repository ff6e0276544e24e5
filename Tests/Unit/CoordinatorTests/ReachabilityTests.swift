import Clockwork
import Testing

@testable import Coordinator

@Suite("Whether a standby has a route to the active coordinator") struct ReachabilityTests {
  private var reachability = Reachability()

  private mutating func fail(at url: String, from first: Int, to last: Int) {
    reachability.observe(url)
    reachability.recordFailure(at: url, during: Instant.zero + .seconds(first)..<Instant.zero + .seconds(last))
  }

  @Test("a standby concludes that it has no route only if the active one keeps its lease while every probe fails")
  mutating func noRoute() {
    fail(at: "a", from: 0, to: 6)
    #expect(!reachability.hasNoRoute)
    reachability.observe(nil)
    fail(at: "a", from: 7, to: 13)
    #expect(!reachability.hasNoRoute)
    fail(at: "a", from: 14, to: 14)
    #expect(reachability.hasNoRoute)
    reachability.recordSuccess(at: "a")
    #expect(!reachability.hasNoRoute)
  }

  @Test("a failure after a success counts as an outage, and each active coordinator is tracked separately")
  mutating func outage() {
    reachability.observe("a")
    reachability.recordSuccess(at: "a")
    fail(at: "a", from: 0, to: 60)
    #expect(!reachability.hasNoRoute)
    reachability.observe("b")
    reachability.recordSuccess(at: "a")
    fail(at: "b", from: 60, to: 70)
    #expect(reachability.hasNoRoute)
  }
}
