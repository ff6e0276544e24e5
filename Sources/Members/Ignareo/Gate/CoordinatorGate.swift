internal import Clockwork
internal import Gate
internal import Loop
internal import Messages
internal import Net

/// A node's rate-limiting state for one coordinator: the gate (which enforces rate and concurrency limits), the lease
/// session, and the latest overrides of each batch's priority and limits.
///
/// A lease is this node's exclusive right to start tasks for one rate-limit key, such as a host.
///
/// Guarded by: the event loop of the `TaskPool`.
final class CoordinatorGate {
  private struct ReceivedOverride {
    /// Orders overrides by the coordinator's epoch, which grows with each takeover, and then by revision.
    let version: (epoch: Int, revision: Int)
    let policy: ShardPolicy
    let receivedAt: Instant
  }

  /// How long overrides, and the session of a silent coordinator, are retained. This is longer than any request can be
  /// in transit, and longer than a lease lasts.
  private static let retention = GateLimits.leaseDuration * 2

  private let loop: EventLoop
  private let gate: SharedGate
  private let session: LeaseSession
  /// The latest override of each batch, by batch ID. It is retained for shards that were sent before the override but
  /// arrive after it.
  private var overrides: [String: ReceivedOverride] = [:]
  private var lastContactAt: Instant

  init(on loop: EventLoop) {
    self.loop = loop
    gate = SharedGate(on: loop)
    lastContactAt = loop.now
    session = LeaseSession(gate, on: loop)
  }

  /// Returns the limits and priority for a shard that has just arrived.
  func policy(for parameters: ShardParameters) -> ShardPolicy {
    lastContactAt = loop.now
    return parameters.batch.flatMap { overrides[$0]?.policy } ?? ShardPolicy(gate: gate)
  }

  /// Records an override of a batch's priority and limits.
  ///
  /// - Returns: the batch's new policy, or nil if this override or a newer one is already known.
  func apply(_ override: BatchOverride, epoch: Int) -> ShardPolicy? {
    if let existing = overrides[override.batch], existing.version >= (epoch, override.revision) { return nil }
    if overrides.count >= Limits.maxBatchOverrides,
      let oldest = overrides.min(by: { $0.value.receivedAt < $1.value.receivedAt })
    {
      overrides[oldest.key] = nil
    }
    let policy = ShardPolicy(gate: gate, override: override)
    overrides[override.batch] = ReceivedOverride(
      version: (epoch, override.revision), policy: policy, receivedAt: loop.now)
    return policy
  }

  /// Handles a long-poll request with which the coordinator grants and renews leases.
  func poll(_ message: LeaseMessage, _ exchange: HTTPExchange) {
    lastContactAt = loop.now
    session.handlePoll(message, exchange)
  }

  /// Checks whether the coordinator is still running.
  func probe(_ then: @escaping (_ isActive: Bool) -> Void) { session.probe(then) }

  /// Makes the gate give back each lease once it is unused, because the node is shutting down.
  func drain() { gate.update { $0.drain(at: $1, into: &$2) } }

  /// Drops expired overrides, and ends the lease session of a coordinator that has been silent for too long.
  ///
  /// - Returns: whether this object is still needed.
  func prune(hasShards: @autoclosure () -> Bool) -> Bool {
    overrides = overrides.filter { loop.now - $0.value.receivedAt < Self.retention }
    guard loop.now - lastContactAt > Self.retention, !hasShards() else { return true }
    session.abandon()
    lastContactAt = loop.now
    // The object is needed as long as the gate has state for any rate-limit key.
    return gate.read { $0.keyCount > 0 }
  }
}
