import Clockwork

/// Records one node's crashes and restarts for the `Quarantine`, which finds tasks that crash their nodes.
///
/// When a node goes down, any of its tasks may be the cause. A task that was repeatedly on nodes that went down becomes
/// a suspect. The quarantine tests suspects in a trial, which is a shard that contains only suspects, and watches
/// whether the node survives.
///
/// A crashed node may restart under the same name. This type distinguishes the node's successive processes
/// (incarnations), so that several shards that are lost in one crash are not mistaken for several crashes.
struct CrashHistory: Sendable {
  /// The node's incarnation number. It changes when the scheduler detects that a new process has taken over the node's
  /// name.
  private(set) var incarnation: UInt64
  /// When a shard first showed that the node's latest process had died.
  private var diedAt: Instant?
  /// The most recent trial that was sent to the node.
  private(set) var trial: ShardID?
  /// How long the node must stay alive after the suspects in `trial` have started. The trial is then over.
  private(set) var trialLength = Duration.zero
  /// The latest report from the node's current process.
  private var lastReport: (process: ProcessTag, at: Instant)?
  /// The latest report from the previous process, whose shards may not be known to be lost yet.
  private var previousProcessReport: (process: ProcessTag, at: Instant)?
  /// The number of the node's outstanding tasks that are marked, which means that they were on a node when it went
  /// down.
  private(set) var marked = 0
  /// The value of `marked` when a shard's connection broke; nil again once a shard has finished normally.
  private var markedWhenBroken: Int?

  init(incarnation: UInt64) { self.incarnation = incarnation }

  /// How many marked tasks the node had when it went down.
  var markedAtCrash: Int { markedWhenBroken ?? marked }

  /// Adds to the number of marked tasks. `tasks` may be negative.
  mutating func mark(_ tasks: Int) { marked += tasks }

  mutating func beginTrial(_ shard: ShardID, lasting length: Duration) {
    trial = shard
    trialLength = length
  }

  mutating func recordReport(from process: ProcessTag, at now: Instant) {
    if lastReport?.process != process { previousProcessReport = lastReport }
    lastReport = (process, now)
  }

  /// Returns how long after `start` the process is known to have been alive.
  func survival(of process: ProcessTag?, since start: Instant) -> Duration {
    guard let report = lastReport?.process == process ? lastReport : previousProcessReport, report.process == process
    else { return .zero }
    return max(.zero, report.at - start)
  }

  mutating func recordBrokenShard() { markedWhenBroken = markedAtCrash }

  /// Records how a shard ended, which may reveal a crash or a restart.
  ///
  /// - Parameter lastIncarnation: the last incarnation number that was assigned to any node.
  mutating func record(_ end: ShardEnd, sentAt: Instant, at now: Instant, lastIncarnation: inout UInt64) {
    switch end {
    case .died:
      // A shard that was sent after the process had died went to another process.
      if let diedAt, sentAt >= diedAt {
        beginIncarnation(after: &lastIncarnation)
        self.diedAt = now
      }
      diedAt = diedAt ?? now
      recordBrokenShard()
    case .broken, .garbled: recordBrokenShard()
    // The node became unreachable after one of its shards broke, so assume that its process has ended.
    case .notSent where markedWhenBroken != nil: beginIncarnation(after: &lastIncarnation)
    case .finished: markedWhenBroken = nil
    case .left, .notSent, .refused, .withheld, .recalled: break
    }
  }

  private mutating func beginIncarnation(after lastIncarnation: inout UInt64) {
    lastIncarnation += 1
    incarnation = lastIncarnation
    markedWhenBroken = nil
  }
}
