import Clockwork

/// Keeps a new coordinator process from sending tasks until it has claimed every live node. Claiming a node makes the
/// node reject requests from earlier processes of the same coordinator. Tasks are held back while the barrier is
/// closed.
///
/// An earlier process may still be running on a copy of the data, and can use any node that is not claimed yet. A claim
/// is a compare-and-set on the node's record of the coordinator's progress. So once all nodes are claimed, each task
/// that the earlier process sent is either in this journal or has been detected as newer data. If even one node were
/// left out, both processes could send the same task.
struct ClaimBarrier: Sendable {
  private enum State: Sendable {
    /// The barrier is needed but has not closed yet.
    case pending
    /// Tasks are held back, at most until the given time.
    case closed(until: Instant)
    case open
  }

  /// How long the barrier stays closed at most. Reached only if gossip reports a node as alive but the node does not
  /// respond.
  static let timeout = Duration.seconds(20)
  /// How often to check whether the barrier can open. Polling is needed because no event arrives when gossip declares a
  /// node dead that has never responded.
  static let reviewInterval = Duration.milliseconds(250)

  private var state: State
  /// The nodes claimed since the barrier closed.
  private var claimed: Set<String> = []

  init(isNeeded: Bool) { state = isNeeded ? .pending : .open }

  var isClosed: Bool { if case .closed = state { true } else { false } }

  /// Closes the barrier, unless it is not needed or has closed before.
  ///
  /// - Returns: whether this call closed the barrier.
  mutating func close(at now: Instant) -> Bool {
    guard case .pending = state else { return false }
    state = .closed(until: now + Self.timeout)
    return true
  }

  mutating func recordClaim(of node: String) {
    if isClosed { claimed.insert(node) }
  }

  /// Opens the barrier if all live nodes are claimed or the timeout has passed.
  ///
  /// - Parameters:
  ///   - alive: the nodes in the cluster.
  ///   - waiting: the nodes that have responded but are not cleared for use yet, including claimed nodes that have
  ///     restarted.
  /// - Returns: the nodes that the barrier stopped waiting for, or nil if this call did not open it.
  mutating func open(alive: [String], waiting: some Collection<String>, at now: Instant) -> [String]? {
    guard case .closed(let until) = state,
      waiting.isEmpty && !claimed.isEmpty && alive.allSatisfy(claimed.contains) || now >= until
    else { return nil }
    state = .open
    return Set(alive).subtracting(exchange(&claimed, with: [])).union(waiting).sorted()
  }
}
