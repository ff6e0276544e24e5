package import Clockwork

/// The rule by which a schedule starts its runs. Only the latest tick counts, so ticks that were missed become one.
///
/// That a tick has run is known only from its run. A stored time of the last run would block the schedule after one
/// run under a clock that was ahead.
package struct Trigger: Sendable {
  /// The state of the schedule and of its coordinator.
  package struct Facts: Sendable {
    package var isPaused = false
    /// Whether the schedule's owner may still submit batches.
    package var isAuthorized = true
    /// Whether this coordinator is certain to be the only one that uses the nodes, and is not shutting down.
    package var isActive = true
    package var unfinishedRuns = 0

    package init() {}
  }

  package enum Obstacle: Sendable {
    case paused, unauthorized, inactive, unfinishedRun
  }

  package enum Decision: Sendable, Equatable {
    /// The latest tick has run, or there is none.
    case wait
    case start(Tick)
    case blocked(Tick, by: Obstacle)
    /// The latest tick has not run, and is too old to start. The obstacle is the present one, if any.
    case missed(Tick, Obstacle?)
  }

  package static let maxUnfinishedRuns = 100
  /// In seconds. A coordinator remembers the key of a run for a day, even if the run is deleted. It cannot know
  /// whether an older tick has run.
  package static let catchUpRange = 60...86_400

  private let timing: Timing
  private let definedAt: Timestamp
  private let catchUp: Duration
  private let allowsOverlap: Bool
  /// The ticks around the time of a recent call. They hold from `since` until `next`.
  private var cached: (since: Timestamp, latest: Tick?, next: Tick)?

  /// - Parameters:
  ///   - definedAt: when the schedule was created, changed or resumed. It has only later ticks.
  ///   - catchUp: the age at which a tick can no longer start.
  package init(_ timing: Timing, definedAt: Timestamp, catchUp: Duration, allowsOverlap: Bool) {
    self.timing = timing
    self.definedAt = definedAt
    self.catchUp = catchUp
    self.allowsOverlap = allowsOverlap
  }

  /// - Parameter hasRun: whether the key of a tick belongs to a run, or to one that was deleted or lost.
  package mutating func decide(at now: Timestamp, _ facts: @autoclosure () -> Facts, hasRun: (Tick) -> Bool) -> Decision
  {
    guard let tick = ticks(around: now).latest, case let age = tick.time.duration(to: now),
      age < .seconds(Self.catchUpRange.upperBound), !hasRun(tick)
    else { return .wait }
    guard age < catchUp else { return .missed(tick, obstacle(facts())) }
    return obstacle(facts()).map { .blocked(tick, by: $0) } ?? .start(tick)
  }

  package mutating func nextTick(after now: Timestamp) -> Tick { ticks(around: now).next }

  private func obstacle(_ facts: Facts) -> Obstacle? {
    if facts.isPaused { return .paused }
    if !facts.isAuthorized { return .unauthorized }
    if !facts.isActive { return .inactive }
    return facts.unfinishedRuns < (allowsOverlap ? Self.maxUnfinishedRuns : 1) ? nil : .unfinishedRun
  }

  private mutating func ticks(around now: Timestamp) -> (latest: Tick?, next: Tick) {
    if let cached, cached.since <= now, now < cached.next.time { return (cached.latest, cached.next) }
    let oldest = Timestamp(seconds: now.seconds - Int64(Self.catchUpRange.upperBound))
    let latest = timing.latestTick(after: max(oldest, definedAt), through: now)
    let next = timing.tick(after: max(now, definedAt))
    cached = (now, latest, next)
    return (latest, next)
  }
}
