import Clockwork

/// Decides whether the active coordinator gives up its lease, because it only keeps clients or a standby waiting.
struct StepDownPolicy {
  struct Health {
    var leaseEnd: Instant
    /// The database responds, and lets no coordinator commit.
    var isObstructed = false
    var reachesNode = true
    var cacheStalledSince: Instant?
  }

  enum Reason: String {
    case isolated = "it reaches neither the database nor a node"
    case disk = "the disk that holds --data is full, failing or not responding"
  }

  /// When it last gave up the lease because of its disk.
  private var yieldedAt: Instant?

  /// - Parameter hasPeer: whether another coordinator is alive.
  mutating func check(_ health: Health, hasPeer: Bool, at now: Instant) -> Reason? {
    // While it reaches nodes it stays: their tasks keep running, and they depose it once it has a successor.
    if now > health.leaseEnd + DatabaseLimits.lease, !health.isObstructed, !health.reachesNode { return .isolated }
    guard let since = health.cacheStalledSince, now - since > DatabaseLimits.lease, hasPeer else { return nil }
    // Not often, because the other coordinator may be of another group, or no healthier.
    if let yieldedAt, now - yieldedAt <= DatabaseLimits.yieldInterval { return nil }
    yieldedAt = now
    return .disk
  }
}
