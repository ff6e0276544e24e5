import Clockwork

/// Keeps a new process from sending tasks until it has claimed every live node.
///
/// An earlier process may still run on a copy of the data, and can use any node until that one is claimed. A claim is a
/// compare-and-set on the node's record, so once all are claimed, each task that the earlier process has sent is either
/// in this journal or has shown up as newer data. With one node left out, both processes could send the same task.
struct ClaimBarrier: Sendable {
  private enum State: Sendable {
    case pending
    case closed(until: Instant)
    case open
  }

  /// Only a node that gossip reports alive and that does not respond takes this long.
  static let timeout = Duration.seconds(20)
  /// Gossip declares a node dead without an input if the node has never responded.
  static let reviewInterval = Duration.milliseconds(250)

  private var state: State
  /// Since it has closed.
  private var claimed: Set<String> = []

  init(isNeeded: Bool) { state = isNeeded ? .pending : .open }

  var isClosed: Bool { if case .closed = state { true } else { false } }

  /// Closes at most once.
  ///
  /// - Returns: whether it has closed now.
  mutating func close(at now: Instant) -> Bool {
    guard case .pending = state else { return false }
    state = .closed(until: now + Self.timeout)
    return true
  }

  mutating func noteClaim(of node: String) {
    if isClosed { claimed.insert(node) }
  }

  /// - Parameters:
  ///   - alive: the nodes in the cluster.
  ///   - waiting: the nodes that have responded and are not admitted, including claimed ones that have restarted.
  /// - Returns: nil unless it opens now; then the nodes that it has given up on.
  mutating func open(alive: [String], waiting: some Collection<String>, at now: Instant) -> [String]? {
    guard case .closed(let until) = state,
      waiting.isEmpty && !claimed.isEmpty && alive.allSatisfy(claimed.contains) || now >= until
    else { return nil }
    state = .open
    return Set(alive).subtracting(exchange(&claimed, with: [])).union(waiting).sorted()
  }
}
