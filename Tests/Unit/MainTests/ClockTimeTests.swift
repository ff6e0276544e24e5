import Clockwork
import Testing

@testable import Main

@Suite struct ClockTimeTests {
  @Test("a time of day means its next occurrence, in any time zone", arguments: ["0:00", "12:00:00", "23:59:59.5"])
  func clockTime(text: String) throws {
    let now = try #require(Timestamp(rfc3339: "2027-01-15T12:00:01Z"))
    let time = try #require(ClockTime.parse(text, now: now))
    #expect((Duration.zero ..< .seconds(86_400)).contains(now.duration(to: time)))
    #expect(ClockTime.parse(text, now: time) == time)
  }
}
