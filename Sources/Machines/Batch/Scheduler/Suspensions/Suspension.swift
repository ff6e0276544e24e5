import Clockwork
import Messages

/// One node's time without the tasks of one scope: its probes, and the evidence for naming it.
struct Suspension: Sendable {
  let node: NodeID
  let scope: SuspensionScope
  /// The type and tags of the tasks that failed. Only the nodes that meet it are peers.
  let constraint: NodeConstraint
  /// Tasks that started before this may have found the node still working.
  let watchedSince: Instant
  private(set) var failure: FailureSummary
  private(set) var nextProbe: Instant
  /// The latest probe, which may have ended.
  private(set) var probe: ShardID?
  private var delay = SuspensionLimits.firstProbeDelay
  private var probeFailedAt: Instant?
  private var hasPeerSuccess = false
  /// Whether a probe has failed while a peer succeeded, so that the node may be named.
  private(set) var isProven = false
  /// When the node's running tasks are next examined.
  var reviewAt: Instant?

  init(
    of node: NodeID, for scope: SuspensionScope, among constraint: NodeConstraint, _ failure: FailureSummary,
    watchedSince: Instant, at now: Instant
  ) {
    self.node = node
    self.scope = scope
    self.failure = failure
    self.watchedSince = watchedSince
    self.constraint = constraint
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
    probe = shard
    nextProbe = now + SuspensionLimits.firstProbeDelay
  }

  /// - Parameter isConclusive: false if the failure is of another kind, or a task that still runs there may succeed.
  /// - Returns: whether this proves the suspension.
  mutating func probeFailed(isConclusive: Bool, at now: Instant) -> Bool {
    delay = min(delay * 2, SuspensionLimits.longestProbeDelay)
    nextProbe = now + delay
    guard isConclusive else { return false }
    probeFailedAt = now
    return hasPeerSuccess && prove()
  }

  /// A task that was dispatched after the probe had failed may belong to a corrected job.
  ///
  /// - Returns: whether this proves the suspension.
  mutating func peerSucceeded(dispatchedAt: Instant) -> Bool {
    hasPeerSuccess = true
    return probeFailedAt.map { dispatchedAt <= $0 } == true && prove()
  }

  mutating func recordFailure(_ error: AttemptError, lasting duration: Duration) {
    failure = FailureSummary(error, longest: max(failure.longest, duration))
  }

  private mutating func prove() -> Bool { !exchange(&isProven, with: true) }
}

/// The part of a node's failures that a suspension keeps.
struct FailureSummary: Sendable {
  let code: ErrorCode?
  /// See `AttemptError.cause`.
  let cause: String
  let longest: Duration

  init(_ error: AttemptError, longest: Duration) {
    code = error.code
    cause = error.cause
    self.longest = longest
  }

}
