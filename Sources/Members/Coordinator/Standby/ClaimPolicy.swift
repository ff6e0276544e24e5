import Clockwork

/// Decides whether a standby claims the lease, and what its election proves.
struct ClaimPolicy {
  /// An outage of the database lets a healthy owner's lease expire. The owner has until then to renew it.
  private var patientUntil: Instant?
  private var lastHead: JournalHead?
  /// The token of the last owner that was seen writing to this very database.
  private var witnessedOwner: String?

  mutating func observe(_ head: JournalHead) {
    if let lastHead, let owner = lastHead.token, head.token == owner, head.expiry != lastHead.expiry {
      witnessedOwner = owner
    }
    lastHead = head
  }

  /// The next connection may lead to another copy of the database.
  mutating func forgetObservations() { (lastHead, witnessedOwner) = (nil, nil) }

  /// Whether the election has surely fenced the previous owner. In a copy of the database, that owner never writes.
  func hasFencedPredecessor(_ head: JournalHead) -> Bool {
    head.seq == 0 || witnessedOwner != nil && witnessedOwner == head.author(of: head.seq)
  }

  /// The database is unreachable, or lets no coordinator commit.
  mutating func recordOutage(at now: Instant) { patientUntil = now + DatabaseLimits.renewalChance }

  /// - Parameters:
  ///   - token: the standby's own.
  ///   - acceptsOffer: whether it is among the standbys for which the owner yields.
  func mayClaim(_ head: JournalHead, as token: String, acceptsOffer: Bool = false, at now: Instant) -> Bool {
    // A claim whose response was lost may have succeeded.
    if head.token == token { return true }
    if head.offer == .accepted, !acceptsOffer { return false }
    return !head.isLeased && (head.token == nil || patientUntil.map { now >= $0 } ?? true)
  }
}
