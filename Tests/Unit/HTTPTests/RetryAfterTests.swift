import Clockwork
import Testing

@testable import HTTP

@Suite("The Retry-After field")
struct RetryAfterTests {
  @Test(
    "seconds and all three date formats are parsed, and a date is relative to the response's Date field",
    arguments: [
      ("6", nil, 6), ("0", nil, 0), ("99999999999999999999", nil, 3600), ("Sun, 06 Nov 1994 08:49:47 GMT", nil, 10),
      ("Sunday, 06-Nov-94 08:49:47 GMT", nil, 10), ("Sun Nov  6 08:49:47 1994", nil, 10),
      ("Sun, 06 Nov 1994 08:49:47 GMT", "Sun, 06 Nov 1994 08:49:40 GMT", 7), ("Sun, 06 Nov 1994 08:00:00 GMT", nil, 0),
      ("soon", nil, nil), ("", nil, nil), ("-1", nil, nil), ("2.5", nil, 3), ("1.2.3", nil, nil),
    ] as [(String, String?, Int?)])
  func pause(value: String, date: String?, seconds: Int?) {
    var headers: HTTPHeaders = ["Retry-After": value]
    if let date { headers.add("Date", date) }
    let now = Timestamp(milliseconds: 784_111_777_000)  // Sun, 06 Nov 1994 08:49:37 GMT
    #expect(RetryAfter.delay(headers, now: now) == seconds.map { .seconds($0) })
  }
}
