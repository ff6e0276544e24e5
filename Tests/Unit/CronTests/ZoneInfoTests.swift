import Clockwork
import Cron
import Foundation
import Testing

@Suite struct ZoneInfoTests {
  /// In 2027, its clocks go from 02:00 to 03:00 at 01:00 UTC on March 28, and back at 01:00 UTC on October 31.
  private let berlin = zone("CET-1CEST,M3.5.0,M10.5.0/3")

  @Test("omitted times fire once, when the gap ends", arguments: ["30 2 * * *", "*/10 2 * * *", "0 2,3 * * *"])
  func gap(expression: String) throws {
    let times = try Timing.cron(expression, in: berlin).times(2, after: "2027-03-27T12:00")
    #expect(times[0] == "2027-03-28T01:00" && times[1].hasPrefix("2027-03-29T00:"))
  }

  @Test("a repeated time fires once, unless the hour is *") func repeatedHour() throws {
    func times(_ expression: String, after start: String = "2027-10-30T23:45") throws -> [String] {
      try Timing.cron(expression, in: berlin).times(2, after: start)
    }
    #expect(try times("30 2 * * *") == ["2027-10-31T00:30", "2027-11-01T01:30"])
    #expect(try times("30 */2 * * *") == ["2027-10-31T00:30", "2027-10-31T03:30"])
    #expect(try times("30 2 * * *", after: "2027-10-31T01:10")[0] == "2027-11-01T01:30")
    let hourly = try Timing.cron("30 * * * *", in: berlin).ticks(3, after: "2027-10-30T23:45")
    #expect(hourly.map(\.text) == ["2027-10-31T00:30:00.000Z", "2027-10-31T01:30:00.000Z", "2027-10-31T02:30:00.000Z"])
    #expect(Set(hourly.map(\.key)).count == 3)
  }

  @Test("coordinators whose zone files differ give a tick the same key")
  func keys() throws {
    for start in ["2027-03-26T12:00", "2027-10-29T12:00"] {
      let current = try Timing.cron("30 2 * * *", in: berlin).ticks(4, after: start)
      let abolished = try Timing.cron("30 2 * * *", in: zone("CET-1")).ticks(4, after: start)
      #expect(current.map(\.key) == abolished.map(\.key) && current.map(\.time) != abolished.map(\.time))
    }
  }

  @Test("the same local time in another zone is another tick") func otherZone() throws {
    let zones = ["A", "B"].map { ZoneInfo(name: $0, file: zoneFile(rule: "CET-1")) }
    #expect(
      Set(try zones.map { try Timing.cron("0 3 * * *", in: $0).tick(after: time("2027-01-01T00:00")).key }).count == 2)
  }

  @Test(arguments: [
    // The southern hemisphere, with a change of half an hour.
    ("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "2027-04-02T12:00", ["2027-04-03T01:00", "2027-04-04T01:30"]),
    // Winter is the exception.
    ("IST-1GMT0,M10.5.0,M3.5.0/1", "2027-10-30T00:00", ["2027-10-30T11:00", "2027-10-31T12:00"]),
    // Changes on another day than the one that is named.
    ("<-02>2<-01>,M3.5.0/-1,M10.5.0/0", "2027-03-27T00:00", ["2027-03-27T14:00", "2027-03-28T13:00"]),
    ("EET-2EEST,M3.4.4/50,M10.4.4/50", "2027-03-26T00:00", ["2027-03-26T10:00", "2027-03-27T09:00"]),
    // Permanent daylight saving time.
    ("EST5EDT,0/0,J365/25", "2027-12-31T00:00", ["2027-12-31T16:00", "2028-01-01T16:00"]),
    ("AAA0BBB,J60,J300", "2028-02-29T00:00", ["2028-02-29T12:00", "2028-03-01T11:00"]),
    ("AAA0BBB,59,300", "2028-02-28T00:00", ["2028-02-28T12:00", "2028-02-29T11:00"]),
  ])
  func noon(rule: String, start: String, expected: [String]) throws {
    let parsed = try #require(zone(rule))
    #expect(try Timing.cron("0 12 * * *", in: parsed).times(2, after: start) == expected)
  }

  @Test("the listed transitions come before the rule, and one may omit a whole day") func transitions() throws {
    let file = zoneFile(first: -36_000, [("2011-12-30T10:00", 50_400)], rule: "<+14>-14")
    let ticks = try Timing.cron("0 12 * * *", in: ZoneInfo(name: "Z", file: file)).times(
      3, after: "2011-12-29T00:00")
    #expect(ticks == ["2011-12-29T22:00", "2011-12-30T10:00", "2011-12-30T22:00"])
  }

  @Test func invalidFiles() {
    let valid = zoneFile([("2020-01-01T00:00", 3_600)], rule: "CET-1")
    let invalid =
      valid.indices.map { Array(valid[..<$0]) }
      + ["CET", "CET-1CEST", "CET-1CEST,M13.1.0,J1", "CET-25"].map { zoneFile(rule: $0) }
      + [
        zoneFile(rule: "UTC0", leapSeconds: 1), zoneFile(first: 100_000, rule: ""),
        zoneFile([("2021-01-01T00:00", 0), ("2020-01-01T00:00", 0)], rule: ""),
      ]
    #expect(ZoneInfo(name: "Z", file: valid) != nil && invalid.allSatisfy { ZoneInfo(name: "Z", file: $0) == nil })
  }

  @Test func names() {
    #expect(
      ["UTC", "Etc/GMT+5", "America/Port-au-Prince", "America/Argentina/La_Rioja"].allSatisfy(ZoneInfo.isName))
    #expect(
      !["", "/etc/localtime", "../x", "Europe/../../x", "Europe//Berlin", "Europe/", "a\0"].contains(
        where: ZoneInfo.isName))
  }

  private static let expectedTicks = ProcessInfo.processInfo.environment["ZONEINFO_TICKS"]

  /// `.ci/full schedules` has `zoneinfo_ticks.py` write the file.
  @Test("02:30 in each of the system's zones agrees with Python's zoneinfo", .enabled(if: expectedTicks != nil))
  func zoneinfo() throws {
    let lines = try Data(contentsOf: URL(filePath: #require(Self.expectedTicks))).split(separator: 0x0a)
    #expect(lines.count > 400)
    for words in lines.lazy.map({ $0.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) } }) {
      let file = try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(words[0])"))
      let zone = try #require(ZoneInfo(name: words[0], file: Array(file)))
      let timing = try Timing.cron("30 2 * * *", in: zone)
      let times = words.dropFirst().map { Timestamp(milliseconds: Int64($0)! * 1_000) }
      let mismatch = zip(times, times.dropFirst()).first { timing.tick(after: $0).time != $1 }
      #expect(mismatch == nil && times.count > 3_650, "\(words[0]) at \(mismatch?.1.rfc3339 ?? "")")
    }
  }
}
