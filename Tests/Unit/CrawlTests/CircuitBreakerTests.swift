import Crawl
import Testing

@Suite struct CircuitBreakerTests {
  @Test func noRequestStartsWhileThoseInFlightCouldOpenTheBreaker() {
    var breaker = CircuitBreaker()
    #expect((0..<4).map { _ in breaker.admit() } == [.granted, .granted, .granted, .busy])
    for _ in 0..<2 {
      breaker.finish(.noResponse)
      #expect(breaker.admit() == .busy)
    }
    breaker.finish(.noResponse)
    #expect(breaker.admit() == .refused(cause: "3 other links to the site got no response"))
  }

  @Test func aSiteWithTwoTimeoutsStillGetsRequests() {
    var breaker = CircuitBreaker()
    for outcome in [CircuitBreaker.Outcome.noResponse, .other, .noResponse, .other, .other] {
      #expect(breaker.admit() == .granted)
      breaker.finish(outcome)
    }
    #expect(breaker.cause == nil)
  }

  @Test func oneRateLimitResponseOpensTheBreakerPermanently() {
    var breaker = CircuitBreaker()
    #expect([breaker.admit(), breaker.admit()] == [.granted, .granted])
    breaker.finish(.rateLimited)
    breaker.finish(.other)
    #expect(breaker.admit() == .refused(cause: "the site responded 429 to another link"))
  }
}
