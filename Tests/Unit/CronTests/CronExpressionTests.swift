import Clockwork
import Cron
import Testing

@Suite struct CronExpressionTests {
  /// 2027-01-01 is a Friday.
  @Test(arguments: [
    ("0 3 * * *", ["2027-01-01T03:00", "2027-01-02T03:00"]),
    ("* * * * *", ["2027-01-01T00:01", "2027-01-01T00:02"]),
    (" */20\t0  * * * ", ["2027-01-01T00:20", "2027-01-01T00:40", "2027-01-02T00:00"]),
    ("5,10-14/2 23 * * *", ["2027-01-01T23:05", "2027-01-01T23:10", "2027-01-01T23:12", "2027-01-01T23:14"]),
    ("50/5 1 * * *", ["2027-01-01T01:50", "2027-01-01T01:55", "2027-01-02T01:50"]),
    ("0 9 * * MON-fri", ["2027-01-01T09:00", "2027-01-04T09:00"]),
    ("0 9 * * sat-sun", ["2027-01-02T09:00", "2027-01-03T09:00", "2027-01-09T09:00"]),
    ("0 9 * * sun-mon", ["2027-01-03T09:00", "2027-01-04T09:00", "2027-01-10T09:00"]),
    ("0 0 * * 7", ["2027-01-03T00:00"]), ("0 0 * * 0", ["2027-01-03T00:00"]),
    ("0 0 31 * *", ["2027-01-31T00:00", "2027-03-31T00:00"]),
    ("0 0 1 jan,Jul *", ["2027-07-01T00:00", "2028-01-01T00:00"]),
    ("0 0 29 2 *", ["2028-02-29T00:00", "2032-02-29T00:00"]),
    // If both day fields are restricted, either matches.
    ("0 0 13 * fri", ["2027-01-08T00:00", "2027-01-13T00:00", "2027-01-15T00:00"]),
    ("0 0 */10 * mon", ["2027-01-04T00:00", "2027-01-11T00:00", "2027-01-18T00:00", "2027-01-21T00:00"]),
    ("0 0 30 feb mon", ["2027-02-01T00:00", "2027-02-08T00:00"]),
  ])
  func ticks(expression: String, expected: [String]) throws {
    #expect(try Timing.cron(expression).times(expected.count, after: "2027-01-01T00:00") == expected)
  }

  @Test("2100 has no February 29") func century() throws {
    #expect(try Timing.cron("0 0 29 2 *").times(1, after: "2096-03-01T00:00") == ["2104-02-29T00:00"])
  }

  @Test(arguments: [
    ("", "five fields"), ("@daily", "five fields"), ("0 0 3 * * *", "five fields"), ("60 * * * *", "from 0 to 59"),
    ("* 24 * * *", "hour '24'"), ("* * 0 * *", "from 1 to 31"), ("* * * 13 *", "such as feb"),
    ("* * * * 8", "weekday '8'"), ("* * ? * *", "day '?'"), ("1, * * * *", "minute ''"), ("-1 * * * *", "minute '-1'"),
    ("+1 * * * *", "minute '+1'"), ("*/0 * * * *", "step"), ("*/90 * * * *", "step"), ("1-2-3 * * * *", "minute"),
    ("* 22-2 * * *", "two ranges"), ("* * * nov-feb *", "two ranges"), ("* * * * fri-mon", "two ranges"),
    ("0 0 30 2 *", "never fires"), ("0 0 31 4,6,9,11 *", "never fires"), ("99999999999999999999 * * * *", "minute"),
  ])
  func refusals(expression: String, reason: String) {
    #expect(
      #expect(throws: CronExpression.ParseError.self) { try CronExpression(expression) }?.message.contains(reason)
        == true)
  }

  @Test("an interval is counted from the epoch") func interval() {
    let times = Timing.interval(7 * 3_600).times(2, after: "1970-01-01T07:00")
    #expect(times == ["1970-01-01T14:00", "1970-01-01T21:00"])
  }

  @Test("the latest tick of a window is the last one that a walk through the window reaches")
  func latest() throws {
    var random = SplitMix64(seed: 144)
    let berlin = zone("CET-1CEST,M3.5.0,M10.5.0/3")
    for expression in ["* 0-3 * * *", "*/7 * * * *", "30 2 * * *", "0 0 29 2 *"] {
      let timing = try Timing.cron(expression, in: berlin)
      for day in ["2027-03-27T12:00", "2027-10-30T12:00"] {
        let all = timing.ticks(500, after: day)
        for _ in 0..<30 {
          let start = Timestamp(milliseconds: time(day).milliseconds + .random(in: 0..<50_000_000, using: &random))
          let end = Timestamp(milliseconds: start.milliseconds + .random(in: 0..<50_000_000, using: &random))
          #expect(timing.latestTick(after: start, through: end) == all.last { start < $0.time && $0.time <= end })
        }
      }
    }
  }
}
