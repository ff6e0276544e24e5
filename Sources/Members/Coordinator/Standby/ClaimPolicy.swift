import Clockwork

/// Decides whether a standby claims the lease.
struct ClaimPolicy {
  /// An outage of the database lets a healthy owner's lease expire. The owner has until then to renew it.
  private var patientUntil: Instant?

  /// The database is unreachable, or lets no coordinator commit.
  mutating func recordOutage(at now: Instant) { patientUntil = now + DatabaseLimits.renewalChance }

  /// - Parameter token: the standby's own.
  func mayClaim(_ head: JournalHead, as token: String, at now: Instant) -> Bool {
    // A claim whose response was lost may have succeeded.
    if head.token == token { return true }
    return !head.isLeased && (head.token == nil || patientUntil.map { now >= $0 } ?? true)
  }
}
