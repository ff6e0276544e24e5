import Clockwork

/// Decides whether the active coordinator gives up its lease, because it only keeps clients or a standby waiting.
struct StepDownPolicy {
  struct Health {
    var leaseEnd: Instant
    /// The database responds, and lets no coordinator commit.
    var isObstructed = false
    /// A node has responded over HTTP within the length of a lease.
    var reachesNode = true
    /// Since when a standby has kept accepting its `LeaseOffer`.
    var offerAcceptedSince: Instant?
    var cacheStalledSince: Instant?
  }

  enum Reason: String {
    case isolated = "it reaches neither the database nor a node"
    case noNode = "it reaches no node, and a standby does"
    case disk = "the disk that holds --data is full, failing or not responding"
  }

  /// When it last gave up a lease that it could have kept.
  private var yieldedAt: Instant?

  /// - Parameter hasPeer: whether another coordinator is alive.
  mutating func check(_ health: Health, hasPeer: Bool, at now: Instant) -> Reason? {
    // While it reaches nodes it stays: their tasks keep running, and they depose it once it has a successor.
    if now > health.leaseEnd + DatabaseLimits.lease, !health.isObstructed, !health.reachesNode { return .isolated }
    let hasFailedDisk = hasPeer && now - (health.cacheStalledSince ?? now) > DatabaseLimits.lease
    // The standby may only have heard of a new node first.
    let hasBetterStandby =
      !health.reachesNode && now - (health.offerAcceptedSince ?? now) >= DatabaseLimits.offerLifetime
    guard hasFailedDisk || hasBetterStandby else { return nil }
    // Not often, because the other coordinator may be of another group, or no healthier.
    if let yieldedAt, now - yieldedAt <= DatabaseLimits.yieldInterval { return nil }
    yieldedAt = now
    return hasFailedDisk ? .disk : .noNode
  }
}
