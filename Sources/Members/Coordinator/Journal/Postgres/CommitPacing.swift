/// Decides how large a commit may be, how long it may take, and when it is sent again.
struct CommitPacing {
  /// The size at which a commit takes no further request.
  private(set) var groupBytes = DatabaseLimits.groupBytes
  /// Failed attempts of the commit that is in flight.
  private(set) var failures = 0

  /// A single cut connection is not an outage: the commit is sent again at once.
  var isFailing: Bool { failures > 1 }
  var retryDelay: Duration { isFailing ? DatabaseLimits.retry : .zero }

  mutating func beginCommit() { failures = 0 }
  mutating func recordFailure() { failures += 1 }

  /// A renewal keeps the short timeout: it must find a promoted replica before a standby does.
  func timeout(isRenewal: Bool) -> Duration {
    min(DatabaseLimits.timeout * (1 << (isRenewal ? 0 : min(failures / 2, 8))), DatabaseLimits.longestTimeout)
  }

  /// Adapts `groupBytes` to how long an attempt with changes took, whatever its outcome.
  mutating func record(duration: Duration) {
    let next = duration > DatabaseLimits.renewal ? groupBytes / 4 : groupBytes + groupBytes / 4
    groupBytes = max(DatabaseLimits.smallestGroupBytes, min(next, DatabaseLimits.groupBytes))
  }

  /// The warning for which a successful commit is sent again. A cancelled wait for the synchronous replica succeeds
  /// with one, in the server's language. Other warnings come with every write, and must not stop the journal.
  func doubt(in warnings: [String]) -> String? {
    warnings.first { failures == 0 || $0.contains("synchronous replication") }
  }
}
