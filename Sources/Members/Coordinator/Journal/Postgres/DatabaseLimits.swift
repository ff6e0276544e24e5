/// The times and sizes of a journal in PostgreSQL.
enum DatabaseLimits {
  /// A standby takes over this long after the active coordinator's last commit, by the database's clock.
  static let lease: Duration = .seconds(6)
  /// The owner stops dispatching this much earlier, which allows for clocks that run at different rates.
  static let leaseMargin: Duration = .milliseconds(500)
  /// An idle owner renews its lease at this interval.
  static let renewal: Duration = .seconds(1)
  /// A standby polls at this interval.
  static let poll: Duration = .milliseconds(200)
  /// After an outage of the database, a standby leaves the owner this long to renew an expired lease.
  static let renewalChance: Duration = .seconds(3)
  /// The owner hands the lease to another coordinator at most this often.
  static let yieldInterval: Duration = .seconds(60)
  /// How long a step of a `LeaseOffer` holds.
  static let offerLifetime: Duration = .seconds(3)
  /// The timeout of a request. It doubles with each retry of a commit, so that a slow database makes progress.
  static let timeout: Duration = .seconds(3)
  static let longestTimeout: Duration = .seconds(24)
  static let retry: Duration = .milliseconds(250)
  /// Once one database host has all known commits, the others get this long to respond.
  static let surveyGrace: Duration = .milliseconds(500)
  /// A coordinator looks for a second writable host at this interval.
  static let hostReview: Duration = .seconds(10)
  /// After the reserved space did not help a full database, it is not released again for this long.
  static let reserveInterval: Duration = .seconds(10)
  /// A starting coordinator waits this long for a database that it cannot reach.
  static let startWait: Duration = .seconds(10)
  /// A stopping coordinator waits this long for its last commits. Nodes keep the results that it could not commit.
  static let closeWait: Duration = .milliseconds(700)
  /// Deleting what an interrupted import has left may take this long.
  static let importWait: Duration = .seconds(3_600)
  /// All logs share one sequence of commits, so a small batch waits for at most about this many bytes.
  static let groupBytes = 1 << 20
  /// Groups shrink as far as this while commits are slow: each must finish well within the lease.
  static let smallestGroupBytes = 32 << 10
  /// The most changes in one commit, unless a single request has more.
  static let groupChanges = 1_000
  /// A standby reads pages of about this size.
  static let page = (bytes: 4 << 20, rows: 2_000)
  /// The most logs whose lengths one query reads.
  static let logsPerQuery = 5_000
  /// Rows of a dropped batch that one statement deletes.
  static let deletedRows = 64
  /// The record of a drop is kept for this many commits. A cache that is further behind is rebuilt.
  static let horizon = 1_000_000
  /// The most recent elections that the database remembers.
  static let elections = 64
  /// A cache is synced, and its position stored, at this interval.
  static let checkpoint: Duration = .seconds(10)
}
