import Clockwork
import Cron
import Testing

@Suite struct TriggerTests {
  /// A schedule whose runs start whenever its trigger says so.
  private struct Schedule {
    var trigger: Trigger
    var facts = Trigger.Facts()
    var runs: [Tick] = []

    init(every seconds: Int64 = 600, catchUp: Int = 3_600, allowsOverlap: Bool = false) {
      trigger = Trigger(
        .interval(seconds), definedAt: time("2027-01-01T00:00"), catchUp: .seconds(catchUp),
        allowsOverlap: allowsOverlap)
    }

    @discardableResult mutating func decide(at now: Timestamp) -> Trigger.Decision {
      let decision = trigger.decide(at: now, facts, hasRun: runs.contains)
      if case .start(let tick) = decision { runs.append(tick) }
      return decision
    }

    /// Takes times of day on 2027-01-01, and returns those of all runs so far.
    mutating func pass(_ times: String...) -> [String] {
      for text in times { decide(at: time("2027-01-01T\(text)Z")) }
      return runs.map { String($0.text.dropFirst(11).prefix(5)) }
    }
  }

  @Test("a tick starts once, not before its time, and only if it is later than the definition") func once() {
    var schedule = Schedule()
    #expect(schedule.pass("00:00:00", "00:09:59.999") == [])
    #expect(schedule.pass("00:10:00", "00:10:00", "00:19:59", "00:20:01") == ["00:10", "00:20"])
  }

  @Test("missed ticks become one") func missed() {
    var schedule = Schedule()
    #expect(schedule.pass("05:55:00", "05:55:01") == ["05:50"])
  }

  @Test("a tick starts only while it is younger than the catch-up time, and counts as missed for a day") func catchUp()
  {
    let tick = Timing.interval(7 * 86_400).tick(after: time("2027-01-01T00:00"))
    for (age, expected) in [
      (59, Trigger.Decision.start(tick)), (60, .missed(tick, nil)), (86_399, .missed(tick, nil)), (86_400, .wait),
    ] {
      var schedule = Schedule(every: 7 * 86_400, catchUp: 60)
      #expect(schedule.decide(at: Timestamp(milliseconds: tick.time.milliseconds + Int64(age) * 1_000)) == expected)
    }
  }

  @Test("a clock that is set back repeats no tick, and one that was ahead blocks none") func wrongClock() {
    var schedule = Schedule()
    #expect(schedule.pass("00:10:00", "00:20:00", "00:10:30", "00:20:30") == ["00:10", "00:20"])
    schedule.decide(at: time("2039-01-01T12:00"))
    #expect(schedule.pass("00:30:00") == ["00:10", "00:20", "12:00", "00:30"])
    for broken in [Int64.min, -1, .max] { schedule.decide(at: Timestamp(milliseconds: broken)) }
    #expect(schedule.pass("00:40:00").last == "00:40")
  }

  @Test(
    "a blocked tick starts when its obstacle is gone",
    arguments: [.paused, .unauthorized, .inactive, .unfinishedRun] as [Trigger.Obstacle])
  func blocked(by obstacle: Trigger.Obstacle) {
    var schedule = Schedule()
    switch obstacle {
    case .paused: schedule.facts.isPaused = true
    case .unauthorized: schedule.facts.isAuthorized = false
    case .inactive: schedule.facts.isActive = false
    case .unfinishedRun: schedule.facts.unfinishedRuns = 1
    }
    let tick = Timing.interval(600).tick(after: time("2027-01-01T00:00"))
    #expect(schedule.decide(at: tick.time) == .blocked(tick, by: obstacle))
    schedule.facts = Trigger.Facts()
    #expect(schedule.pass("00:15:00") == ["00:10"])
  }

  @Test("with overlap, at most 100 runs are unfinished") func overlap() {
    var schedule = Schedule(every: 60, allowsOverlap: true)
    for minute in Int64(1)...150 {
      schedule.facts.unfinishedRuns = schedule.runs.count
      schedule.decide(at: Timestamp(milliseconds: time("2027-01-01T00:00").milliseconds + minute * 60_000))
    }
    #expect(schedule.runs.count == 100)
  }

  @Test("the next tick is later than the definition, also if the clock is earlier") func next() {
    var schedule = Schedule()
    #expect(schedule.trigger.nextTick(after: time("2027-01-01T00:25")).text == "2027-01-01T00:30:00.000Z")
    #expect(schedule.trigger.nextTick(after: time("2020-01-01T00:00")).text == "2027-01-01T00:10:00.000Z")
  }
}
