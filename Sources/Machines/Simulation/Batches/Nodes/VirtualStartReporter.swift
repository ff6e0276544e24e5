import Clockwork
import Messages

/// Decides when a virtual shard reports which of its tasks have not begun, by the rules of a node's `StartReporter`.
struct VirtualStartReporter {
  private static let urgentDelay = Duration.milliseconds(10)
  private static let interval = Duration.milliseconds(500)

  /// The shard has non-repeatable tasks.
  private let isUrgent: Bool
  /// What the coordinator believes; nil until it has the first report.
  private var reported: [HeldTask]?
  private var due = Instant.distantFuture

  init(isUrgent: Bool) { self.isUrgent = isUrgent }

  /// The shard has a new reader. Like the methods below, it returns when to call `report`, if that time is new.
  mutating func begin(at now: Instant) -> Instant? {
    (reported, due) = (nil, .distantFuture)
    return schedule(now)
  }

  mutating func taskBegan(at now: Instant) -> Instant? {
    isUrgent && reported?.isEmpty == false ? schedule(now + Self.urgentDelay) : nil
  }

  mutating func taskEnded(_ index: Int) { reported?.removeAll { $0.index == index } }

  func isDue(at now: Instant) -> Bool { due <= now }

  /// - Returns: whether the list is news to the coordinator, and when to look again.
  mutating func report(_ held: [HeldTask], at now: Instant) -> (isNews: Bool, next: Instant?) {
    due = .distantFuture
    return (exchange(&reported, with: held) != held, held.isEmpty ? nil : schedule(now + Self.interval))
  }

  private mutating func schedule(_ time: Instant) -> Instant? {
    guard time < due else { return nil }
    due = time
    return time
  }
}
