import Clockwork

/// The recent connection failures on one host, across all nodes.
///
/// When a node cannot connect to a host, either the host is down or the node is broken. To find out which, the
/// scheduler reroutes the host's tasks to another node (a `HostMove`). If a peer (a node that has not failed) soon
/// reaches the host, the failed nodes are the cause. If one of the failed nodes reaches it, the host was down.
struct HostIncident: Sendable {
  /// What a response from the host shows about the nodes that failed to reach it.
  enum Conclusion {
    case inconclusive
    /// The host was reachable while these nodes failed.
    case nodesAtFault([NodeID])
    /// The host was down, which explains the failures of these nodes.
    case hostWasDown([NodeID])
  }

  /// The rerouting of the host's tasks away from a node that failed; nil if the tasks are routed as usual.
  var move: HostMove?
  private(set) var failedNodes: [NodeID] = []
  /// Whether another node has reached the host since `firstFailure`.
  private(set) var wasReachedByPeer = false
  /// When the most recently added node of `failedNodes` began its first failed attempt.
  private var firstFailure = Instant.zero
  private var lastFailure = Instant.zero
  /// The start of the attempt that showed that the host's last outage was over.
  private var recoveredAt = Instant.zero
  private let openedAt: Instant

  init(at now: Instant) { openedAt = now }

  var expiry: Instant { move?.expiry ?? openedAt + OutlierLimits.moveDuration }

  /// Whether the attempt belongs to an outage of the host that is over.
  func isStale(_ attempt: RequestAttempt) -> Bool { attempt.beganAt < recoveredAt }

  /// Whether a failed attempt is exempt from the task's attempt limit.
  ///
  /// A node does not count failures during an outage of a host, but it recognizes an outage only if it has seen the
  /// host working. A node that takes over the host's tasks in the middle of an outage would therefore count them. This
  /// method exempts that node's failures until the host has recovered.
  func excuses(_ attempt: RequestAttempt) -> Bool {
    guard let move, move.isOutage, attempt.node != move.origin else { return false }
    return !move.hasSucceeded || isStale(attempt)
  }

  mutating func recordFailure(_ attempt: RequestAttempt, at now: Instant) {
    lastFailure = now
    guard !failedNodes.contains(attempt.node) else { return }
    failedNodes.append(attempt.node)
    firstFailure = attempt.beganAt
    wasReachedByPeer = false
  }

  mutating func recordResponse(_ attempt: RequestAttempt, at now: Instant) -> Conclusion {
    let nodeHasFailed = failedNodes.contains(attempt.node)
    // Ignore requests that predate the failure, because a server that is shutting down still completes the requests
    // that it has accepted.
    guard (nodeHasFailed ? attempt.beganAt : attempt.dispatchedAt) >= firstFailure else { return .inconclusive }
    // The rerouting ends if the avoided node itself reaches the host.
    if move?.avoided == attempt.node { move = nil } else { move?.recordSuccess(at: now) }
    guard !failedNodes.isEmpty else { return .inconclusive }
    // A first attempt that was sent long after the failures proves nothing, because the host may have been started in
    // between.
    let isTimely =
      wasReachedByPeer || attempt.isRetry || attempt.dispatchedAt - lastFailure <= OutlierLimits.witnessWindow
    // If a node that failed now reaches the host, the host must have been down.
    wasReachedByPeer = isTimely && !nodeHasFailed
    if wasReachedByPeer { return .nodesAtFault(failedNodes) }
    recoveredAt = attempt.beganAt
    return .hostWasDown(exchange(&failedNodes, with: []))
  }
}

/// The unexpired incidents, by host. A batch may have millions of dead hosts, so the table keeps two generations, and
/// drops the older generation when the newer one is full.
struct HostIncidents: Sendable {
  private var newer: [HostAddress: HostIncident] = [:]
  private var older: [HostAddress: HostIncident] = [:]
  private var lastExpiry = Instant.zero

  func incident(of host: HostAddress, at now: Instant) -> HostIncident? {
    guard now < lastExpiry, let incident = newer[host] ?? older[host], now < incident.expiry else { return nil }
    return incident
  }

  mutating func store(_ incident: HostIncident, of host: HostAddress) {
    if newer.count >= OutlierLimits.maxIncidentsPerGeneration { older = exchange(&newer, with: [:]) }
    newer[host] = incident
    lastExpiry = max(lastExpiry, incident.expiry)
  }
}
