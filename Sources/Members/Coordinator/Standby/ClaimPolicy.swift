import Clockwork

/// Decides whether a standby coordinator may claim the lease that makes it the active coordinator. The lease is stored
/// in the journal's row in PostgreSQL (the head), with a token that identifies its owner.
///
/// Winning the lease fences (locks out) the previous owner only if both use the same database. A standby may instead be
/// connected to a copy, while the owner continues on the original. So this type also tracks whether the standby has
/// seen the owner renew its lease in this database.
struct ClaimPolicy {
  /// A database outage can make a healthy owner's lease expire. The owner has until this time to renew it.
  private var renewalDeadline: Instant?
  private var lastHead: JournalHead?
  /// The token of the last owner that was seen renewing its lease in this same copy of the database.
  private var witnessedOwner: String?

  /// Records the head as just read. If its expiry has changed under the same token, the owner has renewed its lease.
  mutating func observe(_ head: JournalHead) {
    if let lastHead, let owner = lastHead.token, head.token == owner, head.expiry != lastHead.expiry {
      witnessedOwner = owner
    }
    lastHead = head
  }

  /// Call this when the next connection may lead to a different copy of the database.
  mutating func forgetObservations() {
    lastHead = nil
    witnessedOwner = nil
  }

  /// Whether the election has certainly fenced the previous owner. That requires having seen the owner write to this
  /// database, which could otherwise be a copy that the owner does not use.
  func hasFencedPredecessor(_ head: JournalHead) -> Bool {
    // A journal without commits has no previous owner. Otherwise the witnessed owner must have made the latest commit.
    head.seq == 0 || witnessedOwner != nil && witnessedOwner == head.author(of: head.seq)
  }

  /// Call this when the database is unreachable, or lets no coordinator commit.
  mutating func recordOutage(at now: Instant) { renewalDeadline = now + DatabaseLimits.renewalGracePeriod }

  /// - Parameters:
  ///   - token: this standby's own token.
  ///   - acceptsOffer: whether this standby accepts the owner's offer. An owner that can reach no node offers its lease
  ///     to standbys that can. Once any standby has accepted, only standbys that accept may claim.
  func mayClaim(_ head: JournalHead, as token: String, acceptsOffer: Bool = false, at now: Instant) -> Bool {
    // A claim whose response was lost may have succeeded.
    if head.token == token { return true }
    if head.offer == .accepted, !acceptsOffer { return false }
    // A lease that has no owner is free at once. An expired one is free only after `renewalDeadline`.
    return !head.isLeased && (head.token == nil || renewalDeadline.map { now >= $0 } ?? true)
  }
}
