import Clockwork

/// Decides whether a standby has no route to the active coordinator, as opposed to a temporary failure.
///
/// Coordinators need no HTTP connection to each other, and a firewall may block it. Clients may still reach both, so
/// such a standby must redirect them.
struct Reachability {
  /// The URL of the last active coordinator.
  private(set) var url: String?
  private(set) var wasReached = false
  private var failures: Range<Instant>?

  /// A dead coordinator would have lost its lease by then.
  var hasNoRoute: Bool { failures.map { $0.upperBound - $0.lowerBound > DatabaseLimits.lease } ?? false }

  /// - Parameter active: nil while no coordinator is known to hold the lease.
  mutating func observe(_ active: String?) {
    if active == nil { failures = nil }
    guard let active, active != url else { return }
    self = Reachability()
    url = active
  }

  mutating func recordSuccess(at active: String) {
    guard active == url else { return }
    wasReached = true
    failures = nil
  }

  mutating func recordFailure(at active: String, during probe: Range<Instant>) {
    guard active == url, !wasReached else { return }
    failures = (failures?.lowerBound ?? probe.lowerBound)..<probe.upperBound
  }
}
