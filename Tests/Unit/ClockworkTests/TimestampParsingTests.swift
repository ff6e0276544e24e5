import Clockwork
import Testing

@Suite struct TimestampParsingTests {
  @Test(
    "UTC offsets are applied, and fractional seconds round up to milliseconds",
    arguments: [
      ("2027-01-31T12:00:00+01:00", "2027-01-31T11:00:00.000Z"),
      ("2028-02-29 23:30:00.5-00:45", "2028-03-01T00:15:00.500Z"),
      ("1969-12-31t23:59:59.9991z", "1970-01-01T00:00:00.000Z"),
    ])
  func valid(text: String, utc: String) { #expect(Timestamp(rfc3339: text)?.rfc3339 == utc) }

  @Test(
    "a timestamp that is malformed, has no UTC offset, or names a nonexistent date or time is rejected",
    arguments: ["", "2027-01-31T12:00:00", "2027-02-29T12:00:00Z", "2027-01-31T24:00:00Z", "2027-01-31T12:00:00.Z"])
  func invalid(text: String) { #expect(Timestamp(rfc3339: text) == nil) }
}
