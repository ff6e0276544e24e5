import Batch
import Clockwork

/// A coordinator without a batch that runs sends nothing, decides nothing and asks for no timer; a while after the last
/// end, for the timers of what was put off until then have yet to pass. That end may be a shard's: one whose tasks have
/// finished elsewhere outlives its batch until its node's silence is noticed.
struct IdleChecker {
  /// The longest rest of a node.
  static let settling = Duration.seconds(65)
  static let watch = Duration.seconds(10)

  private(set) var failures: [Finding] = []
  private(set) var isWatching = false
  private var lastShardEnd = Instant.zero
  private var wasPostponed = false

  mutating func shardEnded(at now: Instant) { lastShardEnd = now }

  /// Postpones only once, or a coordinator that keeps sending shards would never be watched.
  ///
  /// - Returns: when to try again, if a shard has ended too recently.
  mutating func beginWatching(at now: Instant) -> Instant? {
    let settled = lastShardEnd + Self.settling
    isWatching = exchange(&wasPostponed, with: true) || settled <= now
    return isWatching ? nil : settled
  }

  mutating func took(_ input: DispatchMachine.Input, _ effects: [DispatchMachine.Effect], at now: Instant) {
    guard isWatching, failures.count < 3 else { return }
    if case .wake = input { complain("a timer fired", at: now) }
    if let first = effects.first { complain("the machine asked for \(first)", at: now) }
  }

  mutating func sent(_ what: String, at now: Instant) { if isWatching { complain(what, at: now) } }

  private mutating func complain(_ text: String, at now: Instant) {
    failures.append(Finding(checker: "idleness", text: "nothing is to be done, and \(text) at \(now.text)"))
  }
}
