package import Clockwork

/// A parser of the `Retry-After` response field (RFC 9110, section 10.2.3).
package enum RetryAfter {
  private static let maxSeconds: Int64 = 3600

  /// Returns the delay that the server requests, capped at one hour, or nil if the field is missing or malformed.
  ///
  /// If the field holds a date, the delay is measured from the response's `Date` field, so that clock skew between
  /// client and server does not matter. It is measured from `now` only if there is no valid `Date` field.
  package static func delay(_ headers: HTTPHeaders, now: Timestamp) -> Duration? {
    // OpenAI and Azure send the nonstandard `retry-after-ms` field, which takes precedence over `Retry-After`.
    if let milliseconds = headers.firstValue("retry-after-ms").flatMap(decimal) {
      return Duration(secondsClamped: min(milliseconds / 1e3, Double(maxSeconds)))
    }
    guard let value = headers.firstValue("retry-after"), let seconds = seconds(value, headers, now) else { return nil }
    return .seconds(min(max(0, seconds), maxSeconds))
  }

  private static func seconds(_ value: ArraySlice<UInt8>, _ headers: HTTPHeaders, _ now: Timestamp) -> Int64? {
    // The RFC allows only an integer, but some servers send fractional seconds.
    if let seconds = decimal(value) { return Int64(min(seconds.rounded(.up), Double(maxSeconds))) }
    guard let until = date(value) else { return nil }
    let from = headers.firstValue("date").flatMap(date) ?? now
    return (until.milliseconds - from.milliseconds) / 1000
  }

  private static func decimal(_ value: ArraySlice<UInt8>) -> Double? {
    guard value.allSatisfy({ Octet.isDigit($0) || $0 == UInt8(ascii: ".") }) else { return nil }
    return Double(String(decoding: value, as: UTF8.self))
  }

  /// Parses a date in any of the three HTTP date formats (RFC 9110, section 5.6.7). `CookieDate` is used because it is
  /// lenient enough to accept all three.
  private static func date(_ value: ArraySlice<UInt8>) -> Timestamp? {
    let bytes = Array(value)
    return CookieDate.parse(bytes.span, 0..<bytes.count)
  }
}
