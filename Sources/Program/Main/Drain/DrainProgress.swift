import JSON

/// Decides from successive responses of `GET /nodes/{name}` how a drain has ended.
struct DrainProgress {
  enum End: Equatable {
    case left
    case died
    /// Another process has the node's name, and how the first one ended was not seen.
    case restarted
  }

  /// A node that responds to its coordinator refutes a false death sooner.
  private static let deathPatience = Duration.seconds(3)
  /// For the news of the drain to reach the member that is asked.
  private static let startPatience = Duration.seconds(30)
  /// Longer than a coordinator waits for the last results of a node that has left.
  private static let settlePatience = Duration.seconds(70)

  /// Nil if the member that is asked does not count them: a node, or an older coordinator.
  private let lostBefore: Int?
  private var wasDraining = false
  private var state: (name: String?, since: Duration) = (nil, .zero)
  /// Since the drain began. Nil while nobody has counted them.
  private(set) var lostTasks: Int?

  /// - Parameter node: its row before the drain.
  init(before node: JSONValue) { lostBefore = node["lost_tasks"]?.int }

  /// - Parameter elapsed: the time since the drain was requested.
  /// - Returns: nil while the drain continues.
  mutating func update(_ node: JSONValue, elapsed: Duration) -> End? {
    if state.name != node["state"]?.string { state = (node["state"]?.string, elapsed) }
    // A new coordinator counts from zero.
    let ofBatches = node["lost_tasks"]?.int.map { $0 >= lostBefore ?? 0 ? $0 - (lostBefore ?? 0) : $0 }
    lostTasks = node["lost_direct_tasks"]?.int.map { $0 + (ofBatches ?? 0) } ?? ofBatches
    switch state.name {
    case "left":
      return ofBatches != nil || lostBefore == nil || elapsed - state.since > Self.settlePatience ? .left : nil
    case "dead": return elapsed - state.since > Self.deathPatience ? .died : nil
    default:
      let isDraining = node["draining"]?.bool == true
      wasDraining = wasDraining || isDraining
      return !isDraining && (wasDraining || elapsed > Self.startPatience) ? .restarted : nil
    }
  }
}
