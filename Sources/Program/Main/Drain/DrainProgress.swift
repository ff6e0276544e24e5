import JSON

/// Determines from successive responses to `GET /nodes/{name}` how a drain (the graceful shutdown of a node) ended.
///
/// A task is lost if the node left without reporting its outcome. A node's count of lost tasks is settled once it can
/// no longer rise.
struct DrainProgress {
  enum Outcome: Equatable {
    /// The node shut down gracefully.
    case left
    case died
    /// A new process has the node's name, and the original process was never observed leaving.
    case restarted
  }

  /// How long a node must stay `dead` before the drain counts as failed. A live node that responds to its coordinator
  /// refutes a false report of its death within this time.
  private static let deathConfirmationDelay = Duration.seconds(3)
  /// How long the queried member may take to learn that the drain has started.
  private static let startTimeout = Duration.seconds(30)
  /// How long to wait for the count of lost tasks to settle. It exceeds the time that a coordinator waits for the last
  /// results of a node that has left.
  private static let settleTimeout = Duration.seconds(70)

  private let lostBefore: Int
  private var wasDraining = false
  private var leftAt: Duration?
  private var deadSince: Duration?
  /// The number of batch tasks lost since the drain began; nil if the queried member has no settled count.
  private(set) var lostBatchTasks: Int?
  /// The number of unfinished tasks that were submitted directly to the node, not through a coordinator.
  private(set) var lostDirectTasks = 0

  /// - Parameter node: the node's status before the drain.
  init(before node: JSONValue) { lostBefore = node["lost_tasks"]?.int ?? 0 }

  /// - Parameter elapsed: the time since the drain was requested.
  /// - Returns: nil while the drain continues.
  mutating func update(_ node: JSONValue, elapsed: Duration) -> Outcome? {
    let state = node["state"]?.string
    let isSettled = node["unsettled"]?.bool != true
    // A count below the initial one comes from a new coordinator, which counts from zero.
    lostBatchTasks = isSettled ? node["lost_tasks"]?.int.map { $0 >= lostBefore ? $0 - lostBefore : $0 } : nil
    lostDirectTasks = node["lost_direct_tasks"]?.int ?? lostDirectTasks
    if state == "left" { leftAt = leftAt ?? elapsed }
    // Once the node has left, ignore its state, because it may rejoin before the count of lost tasks settles.
    if let leftAt { return isSettled || elapsed - leftAt > Self.settleTimeout ? .left : nil }
    deadSince = state == "dead" ? deadSince ?? elapsed : nil
    if let deadSince { return elapsed - deadSince > Self.deathConfirmationDelay ? .died : nil }
    let isDraining = node["draining"]?.bool == true
    wasDraining = wasDraining || isDraining
    // A node that no longer drains, or never started to, must be a new process, because a drain ends by leaving.
    return !isDraining && (wasDraining || elapsed > Self.startTimeout) ? .restarted : nil
  }
}
