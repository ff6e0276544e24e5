package import Clockwork

/// How long a server wants to be left alone (RFC 9110, section 10.2.3).
package enum RetryAfter {
  private static let most: Int64 = 3600

  /// Nil where it does not say, or says nothing that can be read. A date counts from the server's own, where that is
  /// there: clocks differ.
  package static func pause(_ headers: HTTPHeaders, now: Timestamp) -> Duration? {
    // OpenAI and Azure send this as well, or instead.
    if let milliseconds = headers.firstValue("retry-after-ms").flatMap(decimal) {
      return Duration(secondsClamped: min(milliseconds / 1e3, Double(most)))
    }
    guard let value = headers.firstValue("retry-after"), let seconds = seconds(value, headers, now) else { return nil }
    return .seconds(min(max(0, seconds), most))
  }

  private static func seconds(_ value: ArraySlice<UInt8>, _ headers: HTTPHeaders, _ now: Timestamp) -> Int64? {
    // HTTP has no fractions there, and servers write them all the same.
    if let seconds = decimal(value) { return Int64(min(seconds.rounded(.up), Double(most))) }
    guard let until = date(value) else { return nil }
    let from = headers.firstValue("date").flatMap(date) ?? now
    return (until.milliseconds - from.milliseconds) / 1000
  }

  private static func decimal(_ value: ArraySlice<UInt8>) -> Double? {
    guard value.allSatisfy({ Octet.isDigit($0) || $0 == UInt8(ascii: ".") }) else { return nil }
    return Double(String(decoding: value, as: UTF8.self))
  }

  /// In any of the three forms that HTTP has for it.
  private static func date(_ value: ArraySlice<UInt8>) -> Timestamp? {
    let bytes = Array(value)
    return CookieDate.read(bytes.span, 0..<bytes.count)
  }
}
