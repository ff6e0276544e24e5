import Clockwork
import Messages

/// Decides when a simulated node sends a shard's start report, which lists the tasks that have not started yet. Follows
/// the rules of the production `StartReporter`.
struct VirtualStartReporter {
  private static let urgentDelay = Duration.milliseconds(10)
  private static let interval = Duration.milliseconds(500)

  /// Whether the shard has non-repeatable tasks (unsafe to run twice), whose starts are reported sooner.
  private let isUrgent: Bool
  /// The unstarted tasks as known to the coordinator. Nil until the first report.
  private var reported: [HeldTask]?
  /// When the next report is due, or `distantFuture` if none is scheduled.
  private var due = Instant.distantFuture

  init(isUrgent: Bool) { self.isUrgent = isUrgent }

  /// Restarts reporting when a coordinator attaches to the shard's result stream.
  ///
  /// - Returns: the time at which to call `report`, or nil if that time is unchanged.
  mutating func begin(at now: Instant) -> Instant? {
    reported = nil
    due = .distantFuture
    return schedule(now)
  }

  /// Schedules an early report if the shard is urgent.
  ///
  /// - Returns: the time at which to call `report`, or nil if that time is unchanged.
  mutating func taskBegan(at now: Instant) -> Instant? {
    // If the coordinator already takes all tasks as started (`reported` is empty), there is nothing to report.
    isUrgent && reported?.isEmpty == false ? schedule(now + Self.urgentDelay) : nil
  }

  mutating func taskEnded(_ index: Int) { reported?.removeAll { $0.index == index } }

  func isDue(at now: Instant) -> Bool { due <= now }

  /// Records `held` as the current list of unstarted tasks.
  ///
  /// - Returns: whether the list has changed and must be sent, and when to call this method again.
  mutating func report(_ held: [HeldTask], at now: Instant) -> (isNews: Bool, next: Instant?) {
    due = .distantFuture
    return (exchange(&reported, with: held) != held, held.isEmpty ? nil : schedule(now + Self.interval))
  }

  /// Moves the next report forward to `time` and returns that time. Returns nil if a report is due by then anyway.
  private mutating func schedule(_ time: Instant) -> Instant? {
    guard time < due else { return nil }
    due = time
    return time
  }
}
