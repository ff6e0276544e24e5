import Clockwork
import Testing

@testable import HTTP

@Suite("Cookie expiration dates")
struct CookieDateTests {
  private func read(_ text: String) -> String? {
    CookieDate.parse(text.utf8.span, 0..<text.utf8.count)?.rfc3339
  }

  @Test(
    "the time, day, month and year are parsed in various orders and with various delimiters",
    arguments: [
      "Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994",
      "Sun, 6-Nov-1994 8:49:37", "06 nov 1994 08:49:37 +0200", "1994 NOVEMBER 6th 08:49:37", "08:49:37 6 Nov 94",
      "Sun,06/Nov/1994;08:49:37", "6 Nov 1994 08:49:37 GMT 7 Dec 2000 01:02:03", "\t06-Nov-1994_08:49:37.000",
      "\"Sun, 06-Nov-1994 08:49:37 GMT\"",
    ])
  func forms(text: String) {
    #expect(read(text) == "1994-11-06T08:49:37.000Z")
  }

  @Test("two-digit years map to 1970 through 2069")
  func twoDigits() {
    #expect(read("Mon, 06-Aug-63 02:25:29 GMT") == "2063-08-06T02:25:29.000Z")
    #expect(read("01 Jan 70 00:00:00") == "1970-01-01T00:00:00.000Z")
    #expect(read("31 Dec 69 23:59:59") == "2069-12-31T23:59:59.000Z")
  }

  @Test("a leap day and the years 1601 and 9999 are accepted")
  func ends() {
    #expect(read("29 Feb 2000 00:00:00") == "2000-02-29T00:00:00.000Z")
    #expect(read("31 Dec 9999 23:59:59") == "9999-12-31T23:59:59.000Z")
    #expect(read("01 Jan 1601 00:00:00") == "1601-01-01T00:00:00.000Z")
  }

  @Test(
    "a date with a missing or out-of-range component is rejected",
    arguments: [
      "", "0", "-1", "Sun, 06 Nov 1994", "06 Nov 08:49:37", "Nov 1994 08:49:37", "06 1994 08:49:37",
      "31 Feb 2026 00:00:00",
      "29 Feb 1900 00:00:00", "06 Nov 1994 24:00:00", "06 Nov 1994 08:60:37", "06 Nov 1994 08:49",
      "06 Nov 1600 08:49:37",
      "00 Nov 1994 08:49:37", "06 Nov 19945 08:49:37", "1767225600", "2026-01-01T00:00:00Z", "06 11 1994 08:49:37",
    ])
  func none(text: String) {
    #expect(read(text) == nil)
  }
}
