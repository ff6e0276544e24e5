import Clockwork
import Gate
import HTTP
import Messages
import Testing

@Suite struct QuotaTests {
  @Test(arguments: [
    "90", "1m30s", "90000ms", "1709251290", "1709251290000", "2024-03-01T00:01:30Z", "2024-02-29T19:01:30-05:00",
    "2024-03-01T01:01:30.0+01:00", "Fri, 01 Mar 2024 00:01:30 GMT",
  ])
  func aResetCountsFromTheServersDate(reset: String) {
    let headers: HTTPHeaders = [
      "Date": "Fri, 01 Mar 2024 00:00:00 GMT", "X-RateLimit-Limit": "60", "X-RateLimit-Remaining": "7",
      "X-RateLimit-Reset": reset,
    ]
    let quotas = Quota.all(in: headers, now: Timestamp(milliseconds: 0))
    #expect(quotas == [Quota(name: "", remaining: 7, reset: .seconds(90))])
  }

  @Test func fieldsAreGroupedByQuota() {
    let headers: HTTPHeaders = [
      "x-ratelimit-remaining-requests": "1", "anthropic-ratelimit-input-tokens-remaining": "2",
      "RateLimit": #""minute";r=3;t=30, "day";r=4;t=80000"#, "RateLimit-Policy": #""minute";q=100;w=60"#,
      "X-Shopify-Shop-Api-Call-Limit": "35/40", "x-rate-limit-limit-requests": "9",
      "ratelimit": "limit=10, remaining=6, reset=5",
    ]
    let quotas = Quota.all(in: headers)
    #expect(quotas.map(\.remaining) == [1, 2, 3, 4, 5, 6])
    #expect(quotas.map { $0.reset?.inSeconds } == [nil, nil, 30, 3_600, nil, 5])
    #expect(quotas.first?.id == TaskKey("requests".utf8).hash)
  }

  @Test(arguments: ["", "-1", "nan", "inf", "0x10", "1e400", "many", "1.2.3"])
  func malformedValuesAreIgnored(value: String) {
    #expect(Quota.all(in: ["X-RateLimit-Remaining": value]).isEmpty)
    let quotas = Quota.all(in: ["X-RateLimit-Remaining": "1", "X-RateLimit-Reset": value, "X-RateLimit-Limit": value])
    #expect(quotas == [Quota(name: "", remaining: 1)])
  }

  @Test(
    arguments: ["X-Rate-Limit-Time-Reset-Ms", "RateLimit-Reset-After-Millis", "X-RateLimit-Reset-In-Milliseconds"],
    ["8000", "1800000008000", "8s"])
  func aHeaderNameMaySpecifyMilliseconds(name: String, value: String) {
    let quotas = Quota.all(in: [name: value], now: Timestamp(milliseconds: 1_800_000_000_000), defaultRemaining: 0)
    #expect(quotas.map(\.reset) == [.seconds(8)])
  }

  @Test func aResetInMillisecondsIsGroupedWithItsRemainingCount() {
    let quotas = Quota.all(in: ["X-RateLimit-Remaining": "3", "X-RateLimit-Reset-Ms": "500"])
    #expect(quotas == [Quota(name: "", remaining: 3, reset: .milliseconds(500))])
  }
}
