import Batch
import Clockwork

/// Checks that a coordinator without running batches is idle: it sends nothing, writes nothing and sets no timers.
///
/// The check begins a while after the last batch or shard has ended, because pending timers must expire first. A shard
/// can outlive its batch if its tasks finished on other nodes, until its request times out.
struct IdleChecker {
  /// The wait before the check begins. It covers the longest backoff of a node.
  static let settlingTime = Duration.seconds(65)
  /// How long the check lasts.
  static let watchDuration = Duration.seconds(10)

  private(set) var failures: [Finding] = []
  private(set) var isWatching = false
  private var lastShardEnd = Instant.zero
  private var wasPostponed = false

  mutating func shardEnded(at now: Instant) { lastShardEnd = now }

  /// Begins the check, or postpones it. It is postponed at most once, because otherwise a coordinator that keeps
  /// sending shards would never be checked.
  ///
  /// - Returns: when to try again, if a shard has ended too recently.
  mutating func beginWatching(at now: Instant) -> Instant? {
    let settled = lastShardEnd + Self.settlingTime
    isWatching = exchange(&wasPostponed, with: true) || settled <= now
    return isWatching ? nil : settled
  }

  mutating func observe(_ input: DispatchMachine.Input, _ effects: [DispatchMachine.Effect], at now: Instant) {
    guard isWatching, failures.count < 3 else { return }
    if case .wake = input { reportViolation("a timer fired", at: now) }
    if let first = effects.first { reportViolation("the machine asked for \(first)", at: now) }
  }

  mutating func recordActivity(_ activity: String, at now: Instant) {
    if isWatching { reportViolation(activity, at: now) }
  }

  private mutating func reportViolation(_ text: String, at now: Instant) {
    failures.append(Finding(checker: "idleness", text: "nothing is to be done, and \(text) at \(now.text)"))
  }
}
