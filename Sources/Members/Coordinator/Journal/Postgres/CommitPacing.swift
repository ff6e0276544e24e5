/// Decides how large a commit to the journal in PostgreSQL may be, how long it may take, and when it is retried.
struct CommitPacing {
  /// The size at which no more requests are added to a commit.
  private(set) var groupBytes = DatabaseLimits.groupBytes
  /// Failed attempts of the commit that is in flight.
  private(set) var failures = 0

  /// A single dropped connection is not an outage, so the first retry is immediate.
  var isFailing: Bool { failures > 1 }
  var retryDelay: Duration { isFailing ? DatabaseLimits.retryDelay : .zero }

  mutating func beginCommit() { failures = 0 }
  mutating func recordFailure() { failures += 1 }

  /// The timeout for the next attempt. It doubles after every second failure. The exception is a renewal: an empty
  /// commit that only extends the active coordinator's lease. A renewal keeps the short timeout so that, after a
  /// database failover, this coordinator reaches the new primary before a standby coordinator can take over the lease.
  func timeout(isRenewal: Bool) -> Duration {
    min(DatabaseLimits.timeout * (1 << (isRenewal ? 0 : min(failures / 2, 8))), DatabaseLimits.maxTimeout)
  }

  /// Adapts `groupBytes` to how long a nonempty commit attempt took, whatever its outcome. The size drops to a quarter
  /// after a slow attempt, and otherwise grows by 25%.
  mutating func record(duration: Duration) {
    let next = duration > DatabaseLimits.renewalInterval ? groupBytes / 4 : groupBytes + groupBytes / 4
    groupBytes = max(DatabaseLimits.minGroupBytes, min(next, DatabaseLimits.groupBytes))
  }

  /// Returns the server warning, if any, that requires a successful commit to be sent again.
  ///
  /// A commit whose wait for the synchronous replica was canceled succeeds with a warning. The text may be localized,
  /// so any warning on the first attempt causes a retry. After that, only the English text does, because an unrelated
  /// warning on every write must not stall the journal.
  func retryCause(in warnings: [String]) -> String? {
    warnings.first { failures == 0 || $0.contains("synchronous replication") }
  }
}
