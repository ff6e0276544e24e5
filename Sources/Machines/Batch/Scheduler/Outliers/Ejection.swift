import Clockwork

/// The state of a node that was ejected (taken out of service) because it could not connect to hosts. The scheduler
/// sends the node probes (test shards), with exponential backoff, to find out when it works again.
struct Ejection: Sendable {
  let node: NodeID
  private(set) var nextProbe: Instant
  private var isProbing = false
  private var delay = OutlierLimits.firstProbeDelay
  /// Whether another node has reached a host that this node could not. Until then, the node may be healthy, because all
  /// of the hosts that it tried may be down.
  private(set) var isProven = false

  init(of node: NodeID, at now: Instant) {
    self.node = node
    nextProbe = now + OutlierLimits.firstProbeDelay
  }

  mutating func markProven() { isProven = true }

  mutating func probeSent(at now: Instant) {
    isProbing = true
    nextProbe = now + OutlierLimits.probeTimeout
  }

  /// - Parameter hasRun: false if the probe was refused or canceled, in which case the backoff does not grow.
  mutating func probeEnded(hasRun: Bool, at now: Instant) {
    guard exchange(&isProbing, with: false) else { return }
    if hasRun { delay = min(delay * 2, OutlierLimits.maxProbeDelay) }
    nextProbe = now + (hasRun ? delay : OutlierLimits.firstProbeDelay)
  }
}
