import Clockwork
import Gate
import HTTP
import Testing

@Suite struct RetryAdviceTests {
  private func advice(_ status: Int, _ headers: HTTPHeaders = [:], _ body: String = "") -> RetryAdvice {
    RetryAdvice(status: status, headers: headers, body: Array(body.utf8), now: Timestamp(milliseconds: 1 << 40))
  }

  @Test("a request that got a 429 was not executed, and retry-after-ms takes precedence over Retry-After")
  func tooManyRequests() {
    let advice = advice(429, ["retry-after": "1", "retry-after-ms": "250"])
    #expect(advice.isRetryable && !advice.mayHaveExecuted && advice.delay == .milliseconds(250))
  }

  @Test("a 429 without Retry-After is retried when the exhausted quota resets")
  func announcedReset() {
    #expect(advice(429, ["ratelimit": #""minute";r=0;t=30, "day";r=4;t=900"#]).delay == .seconds(30))
    #expect(advice(429, ["x-ratelimit-reset": "30"]).delay == .seconds(30))
    #expect(advice(429, ["x-ratelimit-reset": "30", "retry-after": "2"]).delay == .seconds(2))
    #expect(advice(429, ["x-ratelimit-remaining": "12", "x-ratelimit-reset": "30"]).delay == nil)
    #expect(!advice(403, ["x-ratelimit-reset": "30"]).isRateLimit)
  }

  @Test("a 429 for exhausted account credit is not retried")
  func usedUpCredit() {
    let advice = advice(429, [:], #"{"error":{"code":"insufficient_quota"}}"#)
    #expect(!advice.isRetryable && advice.isAccessDenied)
  }

  @Test("a 403 is a rate limit only if its headers or body indicate one")
  func forbidden() {
    #expect(advice(403).isAccessDenied && !advice(403).isRetryable)
    #expect(advice(403, ["retry-after": "3"]).delay == .seconds(3))
    #expect(advice(403, [:], "You have exceeded a secondary rate limit").delay == .seconds(60))
    #expect(advice(403, [:], "userRateLimitExceeded").isRateLimit)
    #expect(!advice(403, ["x-ratelimit-remaining": "12", "x-ratelimit-reset": "30"]).isRateLimit)
  }

  @Test("a request that got a 5xx is retryable and may have been executed", arguments: [500, 502, 503, 504, 529])
  func serverError(status: Int) { #expect(advice(status).isRetryable && advice(status).mayHaveExecuted) }

  @Test("a client error or a 501 is not retried", arguments: [400, 404, 409, 422, 501])
  func final(status: Int) {
    #expect(!advice(status, ["retry-after": "1"]).isRetryable && !advice(status).isAccessDenied)
  }
}
