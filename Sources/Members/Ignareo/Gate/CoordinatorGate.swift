internal import Clockwork
internal import Gate
internal import Loop
internal import Messages
internal import Net

/// What a node keeps for one coordinator's limits: the gate, the lease session and the latest changes to batches.
///
/// Guarded by: the pool's loop.
final class CoordinatorGate {
  private struct Change {
    let version: (epoch: Int, revision: Int)
    let policy: ShardPolicy
    let receivedAt: Instant
  }

  /// Longer than any request can be in transit, and than a lease's term.
  private static let memory = GateLimits.term * 2

  private let loop: EventLoop
  private let gate: SharedGate
  private let session: LeaseSession
  /// By batch, for shards that a change has overtaken.
  private var changes: [String: Change] = [:]
  private var heardAt: Instant

  init(on loop: EventLoop) {
    (self.loop, gate, heardAt) = (loop, SharedGate(on: loop), loop.now)
    session = LeaseSession(gate, on: loop)
  }

  func policy(for heading: ShardParameters) -> ShardPolicy {
    heardAt = loop.now
    guard heading.version >= MessageVersion.leases else { return ShardPolicy(gate: gate, enforcesLimits: false) }
    return heading.batch.flatMap { changes[$0]?.policy } ?? ShardPolicy(gate: gate, enforcesLimits: true)
  }

  /// - Returns: the batch's new policy; nil if the override is not new.
  func take(_ override: BatchOverride, epoch: Int) -> ShardPolicy? {
    if let known = changes[override.batch], known.version >= (epoch, override.revision) { return nil }
    if changes.count >= Limits.changedBatches,
      let oldest = changes.min(by: { $0.value.receivedAt < $1.value.receivedAt })
    {
      changes[oldest.key] = nil
    }
    let policy = ShardPolicy(gate: gate, enforcesLimits: true, override: override)
    changes[override.batch] = Change(version: (epoch, override.revision), policy: policy, receivedAt: loop.now)
    return policy
  }

  func poll(_ message: LeaseMessage, _ exchange: HTTPExchange) {
    heardAt = loop.now
    session.take(message, exchange)
  }

  func probe(_ then: @escaping (_ isActive: Bool) -> Void) { session.probe(then) }

  func drain() { gate.update { $0.drain(at: $1, into: &$2) } }

  /// Drops what has expired.
  ///
  /// - Returns: whether anything is left.
  func prune(hasShards: @autoclosure () -> Bool) -> Bool {
    changes = changes.filter { loop.now - $0.value.receivedAt < Self.memory }
    guard loop.now - heardAt > Self.memory, !hasShards() else { return true }
    session.abandon()
    heardAt = loop.now
    return gate.read { $0.keyCount > 0 }
  }
}
