import Clockwork
import Cron

/// Fuzzes TZif files with their footer rule. In any valid zone, the search for a tick ends with a later time, and the
/// latest tick up to that time is the same one.
func fuzzTimeZones(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  guard let zone = ZoneInfo(name: "Z", file: input(start, count)) else { return 0 }
  for text in ["30 2 * * *", "0 * * * 0", "0 0 29 2 *"] {
    let timing = Timing.cron(unwrap(try? CronExpression(text), "the expression is invalid"), zone)
    // The epoch, and the days before two changes in Europe.
    for seconds: Int64 in [0, 1_806_100_000, 2_392_500_000] {
      let time = Timestamp(milliseconds: seconds * 1_000)
      let tick = timing.tick(after: time)
      require(tick.time > time, "a tick is not later")
      require(timing.latestTick(after: time, through: tick.time) == tick, "a tick is not found again")
    }
  }
  return 0
}
