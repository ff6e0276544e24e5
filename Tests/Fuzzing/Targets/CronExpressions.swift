import Clockwork
import Cron

/// Fuzzes the cron expressions of schedules. A valid one has ticks in ascending order, on whole minutes, and never more
/// than eight years apart. Its normalized text has the same ticks.
func fuzzCronExpressions(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  guard let expression = try? CronExpression(String(decoding: input(start, count), as: UTF8.self)) else { return 0 }
  let normalized = unwrap(try? CronExpression(expression.text), "the normalized text is invalid")
  var time = Timestamp(milliseconds: 3_981_000_000_000)
  for _ in 0..<4 {
    let tick = Timing.cron(expression, nil).tick(after: time)
    require(tick == Timing.cron(normalized, nil).tick(after: time), "the normalized text has other ticks")
    require(tick.time > time && tick.time.milliseconds.isMultiple(of: 60_000), "a tick is not a later minute")
    require(time.duration(to: tick.time) <= .seconds(8 * 366 * 86_400), "a tick is more than eight years away")
    time = tick.time
  }
  return 0
}
