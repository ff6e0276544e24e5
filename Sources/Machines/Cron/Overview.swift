// When a schedule's runs start. A schedule submits the same batch periodically. Each time at which it is due is a
// `Tick`, and the batch of a tick is a run.
//
// - `Timing` lists the ticks: the multiples of an interval, or the matches of a `CronExpression` in a `ZoneInfo`.
// - `ZoneInfo` reads TZif files, and `ZoneRule` is their footer.
// - `Trigger` decides whether a run starts now. It remembers no run, so neither a restart nor a wrong clock can leave
//   it in a bad state.
//
// Times are in seconds since the epoch. A local time is what the zone's clocks show, counted as if it were UTC.
