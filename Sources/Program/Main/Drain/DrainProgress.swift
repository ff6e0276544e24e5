import JSON

/// Decides from successive responses of `GET /nodes/{name}` how a drain has ended.
struct DrainProgress {
  enum End: Equatable {
    case left
    case died
    /// Another process has the node's name, and the first one was not seen to leave.
    case restarted
  }

  /// A node that responds to its coordinator refutes a false death sooner.
  private static let deathPatience = Duration.seconds(3)
  /// For the news of the drain to reach the member that is asked.
  private static let startPatience = Duration.seconds(30)
  /// Longer than a coordinator waits for the last results of a node that has left.
  private static let settlePatience = Duration.seconds(70)

  private let lostBefore: Int
  private var wasDraining = false
  private var leftAt: Duration?
  private var deadSince: Duration?
  /// Since the drain began. Nil if the member that is asked has no final count.
  private(set) var lostBatchTasks: Int?
  private(set) var lostDirectTasks = 0

  /// - Parameter node: its row before the drain.
  init(before node: JSONValue) { lostBefore = node["lost_tasks"]?.int ?? 0 }

  /// - Parameter elapsed: the time since the drain was requested.
  /// - Returns: nil while the drain continues.
  mutating func update(_ node: JSONValue, elapsed: Duration) -> End? {
    let (state, isSettled) = (node["state"]?.string, node["unsettled"]?.bool != true)
    // A new coordinator counts from zero.
    lostBatchTasks = isSettled ? node["lost_tasks"]?.int.map { $0 >= lostBefore ? $0 - lostBefore : $0 } : nil
    lostDirectTasks = node["lost_direct_tasks"]?.int ?? lostDirectTasks
    if state == "left" { leftAt = leftAt ?? elapsed }
    // The node may be back before its last shard is settled.
    if let leftAt { return isSettled || elapsed - leftAt > Self.settlePatience ? .left : nil }
    deadSince = state == "dead" ? deadSince ?? elapsed : nil
    if let deadSince { return elapsed - deadSince > Self.deathPatience ? .died : nil }
    let isDraining = node["draining"]?.bool == true
    wasDraining = wasDraining || isDraining
    return !isDraining && (wasDraining || elapsed > Self.startPatience) ? .restarted : nil
  }
}
