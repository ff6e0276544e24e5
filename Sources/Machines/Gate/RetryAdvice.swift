package import Clockwork
package import HTTP

/// What an error response says about sending its request again (RFC 9110, section 15; RFC 6585).
package struct RetryAdvice: Equatable, Sendable {
  /// The wait that GitHub asks for if its 403 does not specify one.
  private static let defaultRateLimitDelay = Duration.seconds(60)

  /// A `delay` with one of these statuses applies to all requests to the host.
  package static let pausingStatuses = [403, 429, 503, 529]

  /// Whether the same request may succeed later.
  package let isRetryable: Bool
  /// False if the server refused the request before it did anything, so that even a POST may be sent again.
  package let mayHaveExecuted: Bool
  /// The client sends too fast.
  package let isRateLimit: Bool
  /// The credentials are wrong, lack a permission, or have no credit left.
  package let isAccessDenied: Bool
  /// How long the server asks the client to wait.
  package let delay: Duration?

  /// - Parameter body: the start of the response body, if available. Some APIs say only there which kind of 403 or 429
  ///   it is.
  package init(status: Int, headers: HTTPHeaders, body: [UInt8] = [], now: Timestamp) {
    let retryAfter = RetryAfter.delay(headers, now: now)
    let isLimitable = status == 403 || status == 429
    let quotas = isLimitable ? Quota.all(in: headers, now: now, defaultRemaining: status == 429 ? 0 : nil) : []
    let exhausted = quotas.filter { $0.remaining < 1 }
    // Keeps only a to z, in lower case, so that `rate_limit` and `Rate limit` both match "ratelimit".
    let bodyText = isLimitable ? body.prefix(4_096).map { $0 | 0x20 }.filter { $0 &- 0x61 < 26 } : []
    func says(_ words: String) -> Bool { bodyText.firstRange(of: Array(words.utf8)) != nil }
    // A 429 is a rate limit unless the account is out of credit. A 403 is one only if the response indicates that.
    isRateLimit =
      status == 429
      ? !says("insufficientquota") : status == 403 && (retryAfter != nil || !exhausted.isEmpty || says("ratelimit"))
    isRetryable = isRateLimit || [408, 425, 500, 502, 503, 504, 529].contains(status)
    // These statuses reject the request's content, so sending a corrected request repeats no effect.
    mayHaveExecuted = Self.mayHaveExecuted(status: status) && ![400, 413, 415, 422].contains(status)
    isAccessDenied = !Self.mayHaveExecuted(status: status) && !isRateLimit
    let implied = exhausted.compactMap(\.reset).max() ?? (status == 403 ? Self.defaultRateLimitDelay : nil)
    delay = isRetryable ? retryAfter ?? implied : nil
  }

  /// False for the statuses that reject a request because of its credentials or its rate.
  package static func mayHaveExecuted(status: Int) -> Bool { status != 429 && !(401...403).contains(status) }
}
