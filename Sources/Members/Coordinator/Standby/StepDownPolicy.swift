import Clockwork

/// Decides whether the active coordinator should give up its lease (its exclusive right to the shared PostgreSQL
/// journal), because it is too unhealthy to serve clients and only blocks a standby from taking over.
struct StepDownPolicy {
  struct Health {
    /// When the lease expires unless it is renewed.
    var leaseEnd: Instant
    /// Whether the database responds but lets no coordinator commit.
    var isObstructed = false
    /// Whether a node has responded over HTTP within the last lease duration.
    var reachesNode = true
    /// Since when a standby has continuously accepted this coordinator's offer to hand over the lease.
    var offerAcceptedSince: Instant?
    /// Since when the disk of the journal's local cache has been full, failing or stuck.
    var cacheStalledSince: Instant?
  }

  enum Reason: String {
    case isolated = "it reaches neither the database nor a node"
    case noNode = "it reaches no node, and a standby does"
    case disk = "the disk that holds --data is full, failing or not responding"
  }

  /// When this coordinator last gave up a lease that it could have kept.
  private var yieldedAt: Instant?

  /// - Parameter hasPeer: whether another coordinator is alive.
  mutating func check(_ health: Health, hasPeer: Bool, at now: Instant) -> Reason? {
    // An expired lease alone is no reason to step down. While nodes are reachable, their tasks keep running, and the
    // nodes reject this coordinator once it has a successor. Step down only if the lease expired a full lease duration
    // ago, the database is unreachable rather than obstructed, and no node responds.
    if now > health.leaseEnd + DatabaseLimits.lease, !health.isObstructed, !health.reachesNode { return .isolated }
    let hasFailedDisk = hasPeer && now - (health.cacheStalledSince ?? now) > DatabaseLimits.lease
    // Require the offer to stay accepted for a while, because the standby may merely have discovered a new node first.
    let hasBetterStandby =
      !health.reachesNode && now - (health.offerAcceptedSince ?? now) >= DatabaseLimits.offerLifetime
    guard hasFailedDisk || hasBetterStandby else { return nil }
    // Limit how often this happens, because the other coordinator may use a different journal, or be no healthier.
    if let yieldedAt, now - yieldedAt <= DatabaseLimits.yieldInterval { return nil }
    yieldedAt = now
    return hasFailedDisk ? .disk : .noNode
  }
}
