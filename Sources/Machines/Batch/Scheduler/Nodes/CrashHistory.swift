import Clockwork

/// What the `Quarantine` knows about one node.
struct CrashHistory: Sendable {
  /// Identifies the process under the node's name, as far as the scheduler can tell.
  private(set) var life: UInt64
  /// When a shard first showed that its latest process had died.
  private var diedAt: Instant?
  /// The last shard of suspects that it was sent.
  private(set) var trial: ShardID?
  /// How long the node has to survive the start of those suspects.
  private(set) var trialLength = Duration.zero
  /// The last report of its process, and of the one before, whose shards may not be known to be lost yet.
  private var lastReport: (process: ProcessTag, at: Instant)?
  private var predecessorsReport: (process: ProcessTag, at: Instant)?
  /// Its outstanding tasks that were on another node when that went down.
  private(set) var marked = 0
  /// Their number when an exchange broke; nil once one has finished again.
  private var markedWhenBroken: Int?

  init(life: UInt64) { self.life = life }

  /// How many marked tasks the node had when it went down.
  var markedAtCrash: Int { markedWhenBroken ?? marked }

  mutating func mark(_ tasks: Int) { marked += tasks }

  mutating func beginTrial(_ shard: ShardID, lasting length: Duration) { (trial, trialLength) = (shard, length) }

  mutating func heard(from process: ProcessTag, at now: Instant) {
    if lastReport?.process != process { predecessorsReport = lastReport }
    lastReport = (process, now)
  }

  /// For how long after that moment the process is known to have been alive.
  func survival(of process: ProcessTag?, since start: Instant) -> Duration {
    guard let report = lastReport?.process == process ? lastReport : predecessorsReport, report.process == process
    else { return .zero }
    return max(.zero, report.at - start)
  }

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
