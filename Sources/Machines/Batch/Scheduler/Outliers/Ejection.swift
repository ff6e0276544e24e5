import Clockwork

/// One node's time out of service, and the backoff between its probes.
struct Ejection: Sendable {
  let node: NodeID
  private(set) var nextProbe: Instant
  private var isProbing = false
  private var delay = OutlierLimits.firstProbeDelay
  /// Whether a peer has reached a host that the node could not. Until then, its hosts may all turn out to be dead.
  private(set) var isProven = false

  init(of node: NodeID, at now: Instant) { (self.node, nextProbe) = (node, now + OutlierLimits.firstProbeDelay) }

  mutating func prove() { isProven = true }

  mutating func probeSent(at now: Instant) { (isProbing, nextProbe) = (true, now + OutlierLimits.probeTimeout) }

  /// - Parameter hasRun: false if the probe was refused or cancelled, which is no reason to back off.
  mutating func probeEnded(hasRun: Bool, at now: Instant) {
    guard exchange(&isProbing, with: false) else { return }
    if hasRun { delay = min(delay * 2, OutlierLimits.longestProbeDelay) }
    nextProbe = now + (hasRun ? delay : OutlierLimits.firstProbeDelay)
  }
}
