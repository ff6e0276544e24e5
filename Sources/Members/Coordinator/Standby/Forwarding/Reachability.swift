import Clockwork

/// Decides whether a standby coordinator has no network route to the active one, as opposed to a temporary failure.
///
/// Coordinators do not need HTTP connections to each other, so a firewall may block them. Clients may still reach both,
/// so such a standby refers them to the active one at once.
struct Reachability {
  /// The URL of the most recent active coordinator.
  private(set) var url: String?
  private(set) var wasReached = false
  /// The period over which probes (health check requests) have failed without a success.
  private var failurePeriod: Range<Instant>?

  /// Whether probes have failed for longer than the lease that makes a coordinator active. A dead coordinator would
  /// have lost its lease by then, so this one must be alive but unreachable.
  var hasNoRoute: Bool { failurePeriod.map { $0.upperBound - $0.lowerBound > DatabaseLimits.lease } ?? false }

  /// - Parameter active: nil while no coordinator is known to hold the lease.
  mutating func observe(_ active: String?) {
    if active == nil { failurePeriod = nil }
    guard let active, active != url else { return }
    self = Reachability()
    url = active
  }

  mutating func recordSuccess(at active: String) {
    guard active == url else { return }
    wasReached = true
    failurePeriod = nil
  }

  mutating func recordFailure(at active: String, during probe: Range<Instant>) {
    guard active == url, !wasReached else { return }
    failurePeriod = (failurePeriod?.lowerBound ?? probe.lowerBound)..<probe.upperBound
  }
}
