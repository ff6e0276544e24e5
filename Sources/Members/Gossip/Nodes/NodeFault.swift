/// The `problem` of a member in `/nodes`.
package struct NodeProblem: Equatable, Sendable {
  package enum Severity: String, Sendable {
    /// Tasks fail on the member, or it gets none.
    case error
    case warning
  }

  /// With the fix.
  package let text: String
  package let severity: Severity
}

/// What this process has found wrong with a node: by polling it, and from the failures of its tasks.
package struct NodeFault: Sendable {
  /// The cause of its ejection.
  package var ejection: String?
  /// What else is wrong with its tasks, with the fix.
  package var impairment: String?
  /// Why gossip fails although the node responds, with the fix.
  package var gossip: String?
  /// Why it does not respond over HTTP, with the fix.
  var silence: String?
  var clock: ClockOffset?

  package init() {}

  var isEjected: Bool { ejection != nil }

  /// - Parameter isCoordinator: whether this process is one. Nodes need not reach each other.
  func problem(of member: ClusterMember, isCoordinator: Bool) -> NodeProblem? {
    if let text = member.problem { return NodeProblem(text: text, severity: .error) }
    if let silence {
      return isCoordinator
        ? NodeProblem(text: "gets no tasks because it does not respond over HTTP: \(silence)", severity: .error)
        : NodeProblem(text: "does not respond to this node over HTTP: \(silence)", severity: .warning)
    }
    let errors = member.isListening ? [ejectionText, impairment].compactMap(\.self) : []
    let texts = errors + [gossip ?? Self.udpText(member), member.isListening ? clockText : nil].compactMap(\.self)
    guard !texts.isEmpty else { return nil }
    return NodeProblem(text: texts.joined(separator: ". Also, "), severity: errors.isEmpty ? .warning : .error)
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

  private static func udpText(_ member: ClusterMember) -> String? {
    guard member.lacksUDP else { return nil }
    return "gossip reaches \(member.gossip) only over TCP, so changes of members spread slowly. Allow UDP between "
      + "the gossip ports, in both directions"
  }
}
