import Batch
import Clockwork
import Gossip
import JSON
import Messages

/// Finds the problems of cluster members (nodes and coordinators): unhealthy nodes, expiring certificates, and a
/// missing standby coordinator.
struct MemberProblems {
  /// A certificate that expires within this time is an error rather than a warning.
  private static let urgentExpiry = Duration.seconds(7 * 86_400)

  /// The dead nodes, each with the `problem` text that `GET /nodes` shows for it.
  private var dead: [(name: String, problem: String?)] = []
  /// The nodes that the gossip failure detector suspects of being dead.
  private var suspects: [String] = []
  /// The warnings about members, and the errors that members report about themselves.
  private var reportedProblems: [(name: String, problem: NodeProblem)] = []
  /// A problem for each certificate that has expired or expires soon.
  private var certificates: [ClusterProblem] = []
  private var missingStandby: ClusterProblem?

  init() {}

  /// Collects the problems that gossip reveals.
  ///
  /// - Parameters:
  ///   - report: the state of all members, as `GET /nodes` shows it.
  ///   - hasDatabase: whether the journal is in a database. Only then is a missing standby reported.
  init(_ report: NodesReport, hasDatabase: Bool, at time: Timestamp) {
    var expiring: [(name: String, expiry: CertificateExpiry)] = []
    for member in report.members {
      let problem = report.problem(of: member)
      // List warnings, errors that the member reports about itself, and another protocol number. Skip the other errors,
      // because `all` gets them from the scheduler and from its `unreachable` parameter, and an unresponsive node may
      // be dead but not yet declared dead.
      if let problem, problem.severity == .warning || member.problem != nil || report.isIncompatible(member) {
        reportedProblems.append((member.name, problem))
      }
      for expiry in member.meta.expiries where member.isAliveOrSuspect && expiry.expiresSoon(at: time) {
        expiring.append((member.name, expiry))
      }
      guard member.meta.role == .node else { continue }
      if member.isDead { dead.append((member.name, problem?.text)) }
      if member.isSuspect { suspects.append(member.name) }
    }
    certificates = Self.certificates(expiring, at: time)
    missingStandby = hasDatabase ? Self.missingStandby(in: report) : nil
  }

  /// Returns the problems that `init` collected, plus those of the nodes that the scheduler finds unhealthy.
  ///
  /// - Parameters:
  ///   - impaired: the redacted problems of the scheduler's impaired nodes.
  ///   - unreachable: the nodes that gossip, but do not respond over HTTP.
  func all(
    with scheduler: borrowing Scheduler, impaired: [(node: String, text: String)],
    unreachable: [(name: String, cause: String)]
  ) -> [ClusterProblem] {
    let slowOrSuspect = scheduler.unresponsiveNodes
    let tasks = Dictionary(slowOrSuspect.map { ($0.name, $0.tasks) }, uniquingKeysWith: +)
    var listedNames: Set<String> = []
    var problems = certificates + [missingStandby].compactMap(\.self)
    // Each member gets one entry, for the first of the following states that applies.
    func add(_ name: String, _ state: NodeState, _ text: String? = nil) {
      if listedNames.insert(name).inserted { problems.append(state.problem(of: name, text, tasks: tasks[name] ?? 0)) }
    }
    for node in dead { add(node.name, .dead, node.problem ?? "it stopped responding without leaving the cluster") }
    for node in slowOrSuspect { add(node.name, node.availability == .slow ? .slow : .suspect) }
    for node in unreachable { add(node.name, .unreachable, node.cause) }
    for node in scheduler.ejectedNodes { add(node.name, .ejected, node.cause) }
    for (name, text) in impaired { add(name, .impaired, text) }
    for (name, problem) in reportedProblems {
      add(name, problem.severity == .error ? .impaired : .degraded, problem.text)
    }
    for name in suspects { add(name, .suspect) }
    return problems
  }

  /// Returns a problem if another coordinator is dead and no standby is alive. A coordinator that never had a peer gets
  /// no warning.
  private static func missingStandby(in report: NodesReport) -> ClusterProblem? {
    let others = report.members.filter { $0.meta.role == .coordinator && !$0.isSelf }
    guard !others.contains(where: { $0.isAliveOrSuspect && $0.meta.isStandby }),
      let name = others.filter(\.isDead).map(\.name).min()
    else { return nil }
    return ClusterProblem(
      .noStandby, .warning, of: .member(name),
      message: "coordinator \(name) is dead, and no standby could take over from the active one. Restart it, or start "
        + "another coordinator with the same --journal")
  }

  /// Returns a problem for each expiring certificate. All members share the CA, so only the earliest CA expiry is
  /// listed.
  private static func certificates(_ expiring: [(name: String, expiry: CertificateExpiry)], at time: Timestamp)
    -> [ClusterProblem]
  {
    let ca = expiring.filter { $0.expiry.kind == .ca }.min { ($0.expiry.time, $0.name) < ($1.expiry.time, $1.name) }
    return (expiring.filter { $0.expiry.kind == .member } + [ca].compactMap(\.self)).map { name, expiry in
      let timeRemaining = time.duration(to: expiry.time)
      let hasExpired = timeRemaining <= .zero
      let remedy =
        expiry.kind == .ca
        ? expiry.kind.remedy
        : expiry.kind.remedy.replacing("NAME", with: name)
          + ". For a wildcard certificate, issue its name, such as 'node-*'"
      var problem = ClusterProblem(
        hasExpired ? .expiredCertificate : .expiringCertificate, timeRemaining < urgentExpiry ? .error : .warning,
        of: .member(name), key: expiry.kind == .ca ? nil : name,
        message: "the \(expiry.kind == .ca ? "CA certificate" : "certificate") of \(name) "
          + "\(hasExpired ? "expired" : "expires") on \(expiry.time.rfc3339.prefix(10)); \(remedy)"
      ) {
        $0.member("certificate", expiry.kind.rawValue)
        $0.member("expires_at", expiry.time.rfc3339)
      }
      // Negated, so that the certificate that expires first ranks highest.
      problem.weight = -Int(expiry.time.milliseconds)
      return problem
    }
  }
}

/// The `state` field of a problem whose `kind` is `node`. An ejected node gets no tasks because it cannot connect to
/// targets that its peers can reach. An impaired node has an error, and a degraded node has a warning.
private enum NodeState: String {
  case dead, unreachable, ejected, impaired, suspect, slow, degraded

  /// - Parameter text: details of what is wrong with the node, if known.
  func problem(of name: String, _ text: String?, tasks: Int) -> ClusterProblem {
    let (cause, severity) = classification
    return ClusterProblem(
      cause, severity, of: .member(name), key: name, tasks: tasks, message: message(name, text, tasks: tasks)
    ) {
      $0.member("state", rawValue)
      $0.member("text", ifPresent: text.map(Redactor().text))
    }
  }

  private var classification: (ProblemCause, ProblemSeverity) {
    switch self {
    case .dead: (.deadNode, .error)
    case .unreachable: (.unreachableNode, .error)
    case .ejected: (.ejectedNode, .error)
    case .impaired: (.impairedNode, .error)
    case .suspect: (.suspectNode, .warning)
    case .slow: (.slowNode, .warning)
    case .degraded: (.degradedNode, .warning)
    }
  }

  /// Advice for the operator. Nil for states whose detail text already includes advice.
  private var fix: String? {
    switch self {
    case .dead: "Check its log, and restart it. A dead node is listed for an hour"
    case .ejected: "Check its DNS, routes and CA certificates"
    case .suspect: "If it responds to no probe, it is declared dead; check its machine and network"
    case .slow: "Its event loop lags; give it more CPU, or lower its --capacity"
    case .unreachable, .impaired, .degraded: nil
    }
  }

  private func message(_ name: String, _ text: String?, tasks: Int) -> String {
    let finding =
      if let text {
        "node \(name) is \(rawValue): \(text)"
      } else if tasks > 0 {
        "\(tasks.counted("task")) on node \(name), which is \(rawValue)"
      } else {
        "node \(name) is \(rawValue)"
      }
    return [finding, fix].compactMap(\.self).joined(separator: ". ")
  }
}
