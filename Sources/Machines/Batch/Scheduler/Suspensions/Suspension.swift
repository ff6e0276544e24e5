import Clockwork
import Messages

/// One node's time without the tasks of one scope: its probes, and the evidence for naming it.
struct Suspension: Sendable {
  let node: NodeID
  let scope: SuspensionScope
  /// Tasks that started before this may have found the node still working.
  let watchedSince: Instant
  private(set) var failure: FailureSummary
  private(set) var nextProbe: Instant
  /// The latest probe, which may have ended.
  private(set) var probe: ShardID?
  private var delay = SuspensionLimits.firstProbeDelay
  private(set) var hasFailedProbe = false
  /// When the node's running tasks are next examined.
  var reviewAt: Instant?

  init(of node: NodeID, for scope: SuspensionScope, _ failure: FailureSummary, watchedSince: Instant, at now: Instant) {
    (self.node, self.scope, self.failure, self.watchedSince) = (node, scope, failure, watchedSince)
    nextProbe = now + SuspensionLimits.firstProbeDelay
  }

  /// A task that runs for so long has got further than the failures did.
  var survival: Duration { failure.longest * 2 + SuspensionLimits.survivalMargin }

  func awaitsProbe(_ shards: borrowing ShardTable) -> Bool {
    probe.map { shards.contains($0) && shards[$0].remaining > 0 } ?? false
  }

  /// The start of the oldest running task that tests the node, as a probe does.
  func earliestStart(_ ledger: borrowing Ledger) -> Instant? {
    var earliest: Instant?
    for shard in ledger.shards.ids where ledger.shards[shard].node == node {
      let batch = ledger.shards[shard].batch
      guard ledger.shards[shard].remaining > 0, ledger.shards[shard].latestStart >= watchedSince,
        !ledger.shards[shard].isStranded
      else { continue }
      for index in ledger.outstanding(in: shard) {
        let (task, start) = (ledger.batches[batch].tasks[index], ledger.shards[shard].start(of: index))
        let own = SuspensionScope(
          of: ledger.batches[batch].type(of: task.lane), ledger.target(of: index, in: batch), ledger.nodes)
        guard task.stage == .started, start >= watchedSince,
          own == scope || own?.program(of: batch) == scope
        else { continue }
        earliest = min(earliest ?? start, start)
      }
    }
    return earliest
  }

  /// A probe that is refused or cancelled is no reason to back off.
  mutating func probeSent(_ shard: ShardID, at now: Instant) {
    (probe, nextProbe) = (shard, now + SuspensionLimits.firstProbeDelay)
  }

  /// - Parameter isConclusive: false if another task still runs on the node, and may succeed.
  mutating func probeFailed(with error: AttemptError, isConclusive: Bool, at now: Instant) {
    delay = min(delay * 2, SuspensionLimits.longestProbeDelay)
    (nextProbe, hasFailedProbe) = (now + delay, hasFailedProbe || isConclusive)
    failure.describe(error)
  }

  mutating func recordFailure(lasting duration: Duration) { failure.extend(to: duration) }
}

/// The part of a node's failures that a suspension keeps.
struct FailureSummary: Sendable {
  private(set) var code: ErrorCode?
  /// See `AttemptError.cause`.
  private(set) var cause: String
  private(set) var longest: Duration

  init(_ error: AttemptError, longest: Duration) { (code, cause, self.longest) = (error.code, error.cause, longest) }

  fileprivate mutating func describe(_ error: AttemptError) { (code, cause) = (error.code, error.cause) }

  fileprivate mutating func extend(to duration: Duration) { longest = max(longest, duration) }
}
