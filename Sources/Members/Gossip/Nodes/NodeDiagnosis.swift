import Messages

/// The `problem` field of a member in `/nodes` (the list of cluster members), with its severity.
package struct NodeProblem: Equatable, Sendable {
  package enum Severity: String, Sendable {
    /// The member is in the cluster, but receives no tasks or fails them.
    case error
    /// The member still works, or may have been stopped or removed deliberately.
    case warning
  }

  /// A description of the problem and its remedy.
  package let text: String
  package let severity: Severity
}

/// The problems that this process has detected with one node, by polling it over HTTP and by observing its task
/// failures. A node is a member that runs tasks; a coordinator is a member whose scheduler gives tasks to nodes.
package struct NodeDiagnosis: Sendable {
  /// The reason why the scheduler ejected the node; nil if it is not ejected. The scheduler ejects a node (stops giving
  /// it tasks) when the node fails to connect to hosts that other nodes can reach.
  package var ejection: String?
  /// A reason why the node fails tasks, with the remedy. Failures that led to an ejection are in `ejection` instead.
  package var impairment: String?
  /// Why some tasks fail on the node, with the remedy, if that is no error. For example, it cannot start a worker, or
  /// load a Python script that was submitted with the tasks.
  package var taskWarning: String?
  /// The reason why gossip with the node fails although it responds over HTTP, with the remedy.
  package var gossipFailure: String?
  /// The number of tasks from batches (sets of tasks submitted to a coordinator) whose outcome is unknown because the
  /// node left, died or canceled them, and whether that number is final (`isSettled`). Only coordinators set this
  /// property.
  package var losses: (tasks: Int, isSettled: Bool)?
  /// The reason why the node does not respond over HTTP, with the remedy.
  var pollFailure: String?
  /// The offset of the node's wall clock from this process's; nil if it has not been measured.
  var clock: ClockOffset?

  package init() {}

  var isEjected: Bool { ejection != nil }

  /// Combines the detected problems into one description. Returns nil if there are none. `member.problem`,
  /// `pollFailure` and another protocol number each hide all other problems, in that order.
  ///
  /// - Parameter observer: the local member. A live node's poll failure or other protocol number is an error if the
  ///   observer is a coordinator, which then cannot give the node tasks. Otherwise it is a warning.
  func problem(
    of member: ClusterMember, load: MemberLoad? = nil, using resources: MemberResources? = nil,
    seenBy observer: ClusterMember?
  ) -> NodeProblem? {
    if let text = member.problem { return NodeProblem(text: text, severity: .error) }
    if let pollFailure {
      guard observer?.meta.role == .coordinator else {
        return NodeProblem(text: "does not respond to this node over HTTP: \(pollFailure)", severity: .warning)
      }
      let text = "gets no tasks because it does not respond over HTTP: \(pollFailure)"
      return NodeProblem(text: text, severity: member.isAliveOrSuspect ? .error : .warning)
    }
    if let load, !load.isCompatible {
      let cause = load.mismatch(release: member.meta.version, as: observer?.meta.roleName ?? "member")
      guard observer?.meta.role == .coordinator else { return NodeProblem(text: cause, severity: .warning) }
      return NodeProblem(text: "gets no tasks because \(cause)", severity: .error)
    }
    let errors = member.isAliveOrSuspect ? [ejectionText, impairment].compactMap(\.self) : []
    let warnings =
      [taskWarning, gossipFailure, Self.udpText(member, observer), member.isAliveOrSuspect ? clockText : nil]
      .compactMap(\.self)
      + (resources.map(Self.shortages) ?? [])
    let text = (errors + warnings).joined(separator: ". Also, ")
    return text.isEmpty ? nil : NodeProblem(text: text, severity: errors.isEmpty ? .warning : .error)
  }

  private var ejectionText: String? {
    ejection.map {
      "ejected after failing to connect while other nodes succeeded (\($0)). If that host is up, check the node's "
        + "DNS, routes and CA certificates. A successful probe task or a restart restores it"
    }
  }

  private var clockText: String? {
    clock?.discrepancy.map {
      "its clock is \($0) the coordinator's, so they disagree about start times. Synchronize both machines with NTP"
    }
  }

  /// Returns warnings about low memory, or low disk space in a store (a download directory). They contain no measured
  /// values, so that `ignareo nodes` can group members with the same warning.
  private static func shortages(of resources: MemberResources) -> [String] {
    let memory =
      "it uses over 90% of its machine's or container's memory, so the kernel may kill it or a worker. Give it more "
      + "memory, or lower --memory, --capacity or --worker-processes"
    let stores = resources.stores.filter(\.isNearlyFull).map {
      "its store '\($0.name)' has less than 2% of free space, so downloads may soon fail. Move files off that disk, "
        + "or enlarge it"
    }
    return (resources.isLowOnMemory ? [memory] : []) + stores
  }

  private static func udpText(_ member: ClusterMember, _ observer: ClusterMember?) -> String? {
    guard member.lacksUDP, let observer else { return nil }
    return "gossip between \(observer.gossip) and \(member.gossip) works only over TCP, so it is slow. Allow UDP to "
      + "both ports, and if gossip is encrypted, compare the keys with `ignareo keys list`"
  }
}
