import Clockwork
import Gate
import HTTP
import Messages

/// Fuzzes the handling of rate-limit headers. The input has one header per line, with `|` between responses. The parsed
/// quotas must be finite and limited in number, and may pause requests to a host for at most an hour.
func fuzzQuotas(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  var limit = AdaptiveLimit(ceiling: TaskLimit(isAuto: true))
  var now = Instant.zero
  for response in String(decoding: input(start, count), as: UTF8.self).split(separator: "|") {
    var headers = HTTPHeaders()
    for line in response.split(separator: "\n") {
      let field = line.split(separator: ":", maxSplits: 1).map(String.init)
      if field.count == 2, HTTPHeaders.isValidName(field[0]), HTTPHeaders.isValidValue(field[1]) {
        headers.add(field[0], field[1])
      }
    }
    let quotas = Quota.all(in: headers, now: Timestamp(milliseconds: 1_709_251_200_000))
    require(quotas.count <= Quota.maximumCount, "too many quotas")
    require(quotas.allSatisfy { $0.remaining.isFinite && $0.remaining >= 0 }, "a balance is not a count")
    let status = [200, 429, 503][response.utf8.count % 3]
    let ticket = limit.didSend(at: now)
    _ = limit.observe(
      .response(status: status, latency: .zero, quotas: quotas), ticket: ticket, url: TaskKey(response.utf8).hash,
      admittedAt: now, at: now)
    require(limit.notBefore <= now + .seconds(3_600), "the host is stopped for more than an hour")
    require(limit.concurrency >= 1 && limit.ratePerSecond ?? 1 > 0, "the host is stopped for good")
    now = max(now, limit.notBefore)
  }
  return 0
}
