import Messages

/// The `problem` of a member in `/nodes`.
package struct NodeProblem: Equatable, Sendable {
  package enum Severity: String, Sendable {
    /// The member is in the cluster, and gets no tasks or fails them.
    case error
    /// It works, or may have been stopped or expelled on purpose.
    case warning
  }

  /// With the fix.
  package let text: String
  package let severity: Severity
}

/// The evidence against a node, from this process's polls and from the failures of the node's tasks.
package struct NodeFault: Sendable {
  /// The cause of its ejection.
  package var ejection: String?
  /// Any other cause of failed tasks, with the fix.
  package var impairment: String?
  /// Why it cannot load a program that other nodes may run, with the fix.
  package var decline: String?
  /// Why gossip fails although the node responds, with the fix.
  package var gossip: String?
  /// The tasks of batches that were lost with it, and whether no further one is in doubt. Nil on a node.
  package var losses: (tasks: Int, isSettled: Bool)?
  /// Why it does not respond over HTTP, with the fix.
  var silence: String?
  var clock: ClockOffset?

  package init() {}

  var isEjected: Bool { ejection != nil }

  /// - Parameter observer: this process. Only a coordinator must reach the nodes.
  func problem(of member: ClusterMember, using resources: MemberResources? = nil, seenBy observer: ClusterMember?)
    -> NodeProblem?
  {
    if let text = member.problem { return NodeProblem(text: text, severity: .error) }
    if let silence {
      guard observer?.meta.role == .coordinator else {
        return NodeProblem(text: "does not respond to this node over HTTP: \(silence)", severity: .warning)
      }
      let text = "gets no tasks because it does not respond over HTTP: \(silence)"
      return NodeProblem(text: text, severity: member.isListening ? .error : .warning)
    }
    let errors = member.isListening ? [ejectionText, impairment].compactMap(\.self) : []
    let warnings =
      [decline, gossip, Self.udpText(member, observer), member.isListening ? clockText : nil].compactMap(\.self)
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

  /// The texts have no measured figures, so that `ignareo nodes` can group the members with the same shortage.
  private static func shortages(of resources: MemberResources) -> [String] {
    let memory =
      "it uses over 90% of its machine's or container's memory, so the kernel may kill it or a worker. Give it more "
      + "memory, or lower --memory, --capacity or --worker-processes"
    let stores = resources.stores.filter(\.isNearlyFull).map {
      "its store '\($0.name)' has less than 2% of free space, so downloads may soon fail. Move files off that disk, "
        + "or enlarge it"
    }
    return (resources.isShortOfMemory ? [memory] : []) + stores
  }

  private static func udpText(_ member: ClusterMember, _ observer: ClusterMember?) -> String? {
    guard member.lacksUDP, let observer else { return nil }
    return "gossip between \(observer.gossip) and \(member.gossip) works only over TCP, so it is slow. Allow UDP to "
      + "both ports, and if gossip is encrypted, compare the keys with `ignareo keys list`"
  }
}
