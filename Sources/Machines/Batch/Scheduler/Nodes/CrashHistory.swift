import Clockwork

/// What the `Quarantine` knows about one node.
struct CrashHistory: Sendable {
  /// Identifies the process under the node's name, as far as the scheduler can tell.
  private(set) var life: UInt64
  /// When a shard first showed that its latest process had died.
  private var diedAt: Instant?
  /// The last shard of suspects that it was sent.
  private(set) var trial: ShardID?
  /// Its outstanding tasks that were on another node when that went down.
  private(set) var marked = 0
  /// Their number when an exchange broke; nil once one has finished again.
  private var markedWhenBroken: Int?

  init(life: UInt64) { self.life = life }

  /// How many marked tasks the node had when it went down.
  var markedAtCrash: Int { markedWhenBroken ?? marked }

  mutating func mark(_ tasks: Int) { marked += tasks }

  mutating func beginTrial(_ shard: ShardID) { trial = shard }

  mutating func exchangeBroke() { markedWhenBroken = markedAtCrash }

  mutating func record(_ end: ShardEnd, sentAt: Instant, at now: Instant, lastLife: inout UInt64) {
    switch end {
    case .died:
      // A shard that was sent after the process had died went to another process.
      if let diedAt, sentAt >= diedAt {
        beginLife(after: &lastLife)
        self.diedAt = now
      }
      diedAt = diedAt ?? now
      exchangeBroke()
    case .broken, .garbled: exchangeBroke()
    case .notSent where markedWhenBroken != nil: beginLife(after: &lastLife)
    case .finished: markedWhenBroken = nil
    case .left, .notSent, .refused, .withheld, .recalled: break
    }
  }

  private mutating func beginLife(after lastLife: inout UInt64) {
    lastLife += 1
    (life, markedWhenBroken) = (lastLife, nil)
  }
}
