import Clockwork
import Messages

/// A node's connection failures since it last got a response from any host.
///
/// Failures alone do not show that the node is broken, because the hosts may be down. So the streak also records
/// whether peers (the other nodes) reached the same hosts. From both, it decides whether the node should be ejected
/// (taken out of service).
struct FailureStreak: Sendable {
  /// The latest outcome of other nodes on a host.
  enum PeerOutcome { case unknown, failed, succeeded }

  private struct Entry {
    let host: HostAddress
    var failures: Int
    var peers: PeerOutcome
  }

  /// The most recent failure is last.
  private var entries: [Entry] = []
  /// When the earliest failed attempt began.
  private var startedAt = Instant.distantFuture
  /// Whether a peer has received a response from any host since the streak began.
  private var hasPeerSuccess = false

  var isEmpty: Bool { entries.isEmpty }

  /// Whether a peer has reached a host that this node could not.
  var hasHostReachedByPeer: Bool { entries.contains { $0.peers == .succeeded } }

  /// Whether peers have failed on every one of these hosts too.
  var peersFailedOnAllHosts: Bool { entries.allSatisfy { $0.peers == .failed } }

  /// Whether the node should be ejected. There are two cases:
  /// - A peer has reached one of the hosts, and the node has enough failures on hosts where no peer failed.
  /// - No peer has reached any of the hosts, but the node has failed on many hosts while a peer succeeded elsewhere.
  var justifiesEjection: Bool {
    guard hasHostReachedByPeer else { return hasPeerSuccess && spansManyHosts }
    return entries.reduce(0) { $0 + ($1.peers == .failed ? 0 : $1.failures) } >= OutlierLimits.failuresToEject
  }

  /// Whether a peer's success on any host would justify an ejection.
  var awaitsPeerSuccess: Bool { !hasPeerSuccess && spansManyHosts }

  /// Whether the node has failed on enough distinct host names, not counting those on which peers failed too.
  private var spansManyHosts: Bool {
    entries.count >= OutlierLimits.hostsToEject
      && Set(entries.lazy.filter { $0.peers != .failed }.map(\.host.key)).count >= OutlierLimits.hostsToEject
  }

  mutating func recordFailure(on host: HostAddress, beganAt: Instant, peers: PeerOutcome) {
    let earlier = entries.firstIndex { $0.host == host }.map { entries.remove(at: $0).failures } ?? 0
    if entries.count == OutlierLimits.maxHostsPerStreak { entries.removeFirst() }
    entries.append(Entry(host: host, failures: earlier + 1, peers: peers))
    startedAt = min(startedAt, beganAt)
  }

  mutating func record(_ peers: PeerOutcome, on host: HostAddress) {
    if let index = entries.firstIndex(where: { $0.host == host }) { entries[index].peers = peers }
  }

  mutating func recordPeerSuccess(at time: Instant) { if time >= startedAt { hasPeerSuccess = true } }

  mutating func forget(_ host: HostAddress) {
    entries.removeAll { $0.host == host }
    if entries.isEmpty { self = FailureStreak() }
  }
}
