/// Timeouts, intervals and size limits for a journal in PostgreSQL.
///
/// The active coordinator (the owner) holds a lease on the journal, and renews it with each commit. The other
/// coordinators (standbys) poll for commits. Every coordinator applies the commits to a local copy (its cache).
enum DatabaseLimits {
  /// A standby takes over this long after the active coordinator's last commit, by the database's clock.
  static let lease: Duration = .seconds(6)
  /// The owner stops dispatching this much earlier, which allows for clocks that run at different rates.
  static let leaseMargin: Duration = .milliseconds(500)
  /// An idle owner renews its lease at this interval.
  static let renewalInterval: Duration = .seconds(1)
  /// A standby polls at this interval.
  static let pollInterval: Duration = .milliseconds(200)
  /// After a database outage, a standby gives the owner this long to renew an expired lease.
  static let renewalGracePeriod: Duration = .seconds(3)
  /// The owner hands the lease to another coordinator at most this often.
  static let yieldInterval: Duration = .seconds(60)
  /// How long an offer to hand over the lease, or its acceptance, stays valid; see `LeaseOffer`.
  static let offerLifetime: Duration = .seconds(3)
  /// The timeout of a request. It grows as a commit is retried, so that a slow database can make progress.
  static let timeout: Duration = .seconds(3)
  static let maxTimeout: Duration = .seconds(24)
  static let retryDelay: Duration = .milliseconds(250)
  /// Once one database host has all known commits, the others get this long to respond.
  static let surveyGrace: Duration = .milliseconds(500)
  /// A coordinator looks for a second writable host at this interval.
  static let hostReviewInterval: Duration = .seconds(10)
  /// When the database is full, a filler table (the reserve) is emptied to free some space. If that did not help, it is
  /// not tried again for this long.
  static let reserveInterval: Duration = .seconds(10)
  /// A starting coordinator waits this long for a database that it cannot reach.
  static let startWait: Duration = .seconds(10)
  /// A stopping coordinator waits this long for its last commits. Nodes keep the results that it could not commit.
  static let closeWait: Duration = .milliseconds(700)
  /// The timeout for deleting the rows left by an interrupted import.
  static let importWait: Duration = .seconds(3_600)
  /// The target size of a commit. All logs share one sequence of commits, so this bounds how many bytes a small batch
  /// waits for.
  static let groupBytes = 1 << 20
  /// The target size shrinks to this minimum while commits are slow, because each must finish well within the lease.
  static let minGroupBytes = 32 << 10
  /// The maximum number of changes in one commit, unless a single request has more.
  static let maxGroupChanges = 1_000
  /// A standby reads pages of about this size.
  static let page = (bytes: 4 << 20, rows: 2_000)
  /// The maximum number of logs whose lengths one query reads.
  static let logsPerQuery = 5_000
  /// The maximum number of rows of deleted batches that one statement removes.
  static let maxRowsPerDelete = 64
  /// The record of a batch's deletion is retained for this many commits. A cache that lags by more is rebuilt.
  static let dropRetentionCommits = 1_000_000
  /// The number of recent elections that the database retains.
  static let retainedElections = 64
  /// A cache is synced, and its position stored, at this interval.
  static let checkpointInterval: Duration = .seconds(10)
}
