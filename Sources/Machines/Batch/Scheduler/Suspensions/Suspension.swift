import Clockwork
import Messages

/// The state of a node that is suspended for one kind of task (the scope), because it fails those tasks while other
/// nodes (its peers) do not. The scheduler avoids the node for these tasks, apart from an occasional probe (a single
/// task sent as a test).
///
/// A suspension starts as a suspicion, because the tasks themselves may be bad. The node is proven broken only once a
/// probe fails on it while a peer succeeds. The suspension ends if a task succeeds on the node, or runs much longer
/// than the failed tasks did.
struct Suspension: Sendable {
  let node: NodeID
  let scope: SuspensionScope
  /// The type and tags of the tasks that failed. Only nodes that meet this constraint count as peers.
  let constraint: NodeConstraint
  /// When the node began to fail. A long-running task counts as a sign of recovery only if it started at or after this
  /// time, because the node may still have been working before. If the node was suspended because its HTTP requests
  /// hang, this is when the first probe is due.
  let watchedSince: Instant
  private(set) var failure: FailureSummary
  /// When the next probe may be sent.
  private(set) var nextProbe: Instant
  /// The shard of the latest probe, which may have ended.
  private(set) var probe: ShardID?
  /// The delay between a failed probe and the next one. It doubles with each failure.
  private var probeDelay = SuspensionLimits.firstProbeDelay
  /// When a probe last failed conclusively (see `probeFailed`).
  private var probeFailedAt: Instant?
  /// Whether a peer has succeeded at such a task since the suspension began.
  private var hasPeerSuccess = false
  /// Whether the node is proven broken, because a probe has failed on it while a peer succeeded. Only then are
  /// operators warned about the node.
  private(set) var isProven = false
  /// When to check next whether one of the node's running tasks has lasted long enough to count as a success.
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

  /// A task that runs this long counts as a success, because it has gotten further than the failed tasks did.
  var survivalThreshold: Duration { failure.longest * 2 + SuspensionLimits.survivalMargin }

  /// Whether the latest probe is still outstanding.
  func awaitsProbe(_ shards: borrowing ShardTable) -> Bool {
    probe.map { shards.contains($0) && shards[$0].remaining > 0 } ?? false
  }

  /// The start time of the oldest task in this scope that is running on the node and started at or after
  /// `watchedSince`. Such a task tests the node just as a probe does.
  func earliestStart(_ ledger: borrowing Ledger) -> Instant? {
    var earliest: Instant?
    for shard in ledger.shards.ids where ledger.shards[shard].node == node {
      let batch = ledger.shards[shard].batch
      // Skip shards that have no unfinished tasks or no recent start, and stranded shards (those whose node was
      // declared dead while they were open).
      guard ledger.shards[shard].remaining > 0, ledger.shards[shard].latestStart >= watchedSince,
        !ledger.shards[shard].isStranded
      else { continue }
      for index in ledger.outstanding(in: shard) {
        let task = ledger.batches[batch].tasks[index]
        let start = ledger.shards[shard].start(of: index)
        let taskScope = SuspensionScope(
          of: ledger.batches[batch].type(of: task.lane), ledger.target(of: index, in: batch), ledger.nodes)
        // The task must be in this scope. A `program` scope is a task type narrowed to one batch.
        guard task.stage == .started, start >= watchedSince,
          taskScope == scope || taskScope?.program(of: batch) == scope
        else { continue }
        earliest = min(earliest ?? start, start)
      }
    }
    return earliest
  }

  /// Records a probe. The next probe is due after the minimum delay, because a probe that is refused or cancelled
  /// should not cause backoff.
  mutating func probeSent(_ shard: ShardID, at now: Instant) {
    probe = shard
    nextProbe = now + SuspensionLimits.firstProbeDelay
  }

  /// Backs off before the next probe.
  ///
  /// - Parameter isConclusive: false if the failure is of a different kind than the earlier ones, or if a task that is
  ///   still running on the node may yet succeed.
  /// - Returns: whether this call made `isProven` true.
  mutating func probeFailed(isConclusive: Bool, at now: Instant) -> Bool {
    probeDelay = min(probeDelay * 2, SuspensionLimits.maxProbeDelay)
    nextProbe = now + probeDelay
    guard isConclusive else { return false }
    probeFailedAt = now
    return hasPeerSuccess && markProven()
  }

  /// Records a success on a peer. A task that was dispatched after the probe failed proves nothing, because the user
  /// may have fixed the job in between.
  ///
  /// - Returns: whether this call made `isProven` true.
  mutating func peerSucceeded(dispatchedAt: Instant) -> Bool {
    hasPeerSuccess = true
    return probeFailedAt.map { dispatchedAt <= $0 } == true && markProven()
  }

  mutating func recordFailure(_ error: AttemptError, of attempt: TypedAttempt) {
    failure = FailureSummary(error, of: attempt.task, longest: max(failure.longest, attempt.duration))
  }

  /// Sets `isProven`, and returns true if it was not set before.
  private mutating func markProven() -> Bool { !exchange(&isProven, with: true) }
}

/// A summary of a node's failures: the latest error and the longest duration.
struct FailureSummary: Sendable {
  let code: ErrorCode?
  /// The error code and the start of the error message. See `AttemptError.cause`.
  let cause: String
  /// `cause` with the task whose credentials it may echo. Nil if the failure is a request's that got no response.
  let quote: NodeFinding.Quote?
  let longest: Duration

  init(_ error: AttemptError, of task: TypedAttempt.TaskIdentity? = nil, longest: Duration) {
    code = error.code
    cause = error.cause
    quote = task.map { NodeFinding.Quote(error.cause, of: $0) }
    self.longest = longest
  }
}
