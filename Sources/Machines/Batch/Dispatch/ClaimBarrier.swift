import Clockwork

/// Keeps a new coordinator process from sending tasks while an earlier process could still send the same ones.
///
/// The earlier process may be running on a copy of the data. The new process therefore claims each node, which makes
/// the node reject earlier processes. While claiming a node, the new process also finds out whether the node has seen
/// data that this journal lacks. A single unclaimed node could still get tasks from the earlier process, so the barrier
/// stays closed, and holds back all tasks, until every live node is claimed.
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
    // Open early only if no node is waiting and every live node is claimed. At least one claim is required, because an
    // empty `alive` may only mean that no node has been discovered yet.
    guard case .closed(let until) = state,
      waiting.isEmpty && !claimed.isEmpty && alive.allSatisfy(claimed.contains) || now >= until
    else { return nil }
    state = .open
    return Set(alive).subtracting(exchange(&claimed, with: [])).union(waiting).sorted()
  }
}
