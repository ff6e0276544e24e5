package import Clockwork
package import HTTP
import Messages

/// One allowance that a server announces in rate-limit headers, such as requests or tokens per minute.
package struct Quota: Equatable, Sendable {
  /// Further quotas of a response are ignored.
  package static let maximumCount = 8

  /// Identifies the quota across responses.
  package let id: UInt64
  package var remaining: Double
  /// The time until the whole allowance is available again.
  package var reset: Duration?

  package init(name: some StringProtocol, remaining: Double, reset: Duration? = nil) {
    id = TaskKey(name.utf8).hash
    self.remaining = remaining
    self.reset = reset
  }

  /// Reads the IETF draft's `RateLimit`, the `*RateLimit-{Remaining,Reset}*` families and Shopify's call limit.
  /// Malformed fields are ignored.
  ///
  /// - Parameters:
  ///   - now: the reference for absolute reset times if the response has no `Date`.
  ///   - defaultRemaining: the balance of a quota that states only its reset.
  package static func all(in headers: HTTPHeaders, now: Timestamp? = nil, defaultRemaining: Double? = nil) -> [Quota] {
    var fields = QuotaFields()
    headers.forEach { fields.read(name: $0, value: $1) }
    guard !fields.isEmpty else { return [] }
    let date = headers["date"].flatMap(HTTPDate.unixSeconds).map { Double($0) }
    return fields.quotas(
      unixSeconds: date ?? now.map { Double($0.milliseconds) / 1e3 }, defaultRemaining: defaultRemaining)
  }
}
