import Clockwork
import HTTP
import JSON
package import Messages
import Swim

/// A snapshot of the cluster's members with their loads and problems, as served by `/nodes`. A node is a member that
/// runs tasks, and a coordinator is one that distributes them. A node's load is its response to a `GET /status` poll,
/// which includes its capacity (the maximum number of concurrent tasks) and its running tasks.
package struct NodesReport: Sendable {
  package let members: [ClusterMember]
  /// The last reported load of each node, by name. Nodes that have not responded to a poll yet are missing.
  package let loads: [String: MemberLoad]
  /// The time since each suspect member last responded to this process over HTTP, by name.
  private let responseAges: [String: Duration]
  /// The problems detected with each node, by name.
  private let diagnoses: [String: NodeDiagnosis]
  /// The local member.
  private let observer: ClusterMember?
  /// This process's resource usage, or nil if this process is a node. A node's usage is part of its entry in `loads`,
  /// but a coordinator has no such entry.
  private let ownResources: MemberResources?

  package init(
    members: [ClusterMember], loads: [String: MemberLoad], responseAges: [String: Duration] = [:],
    diagnoses: [String: NodeDiagnosis] = [:], ownResources: MemberResources? = nil
  ) {
    self.members = members
    self.loads = loads
    self.responseAges = responseAges
    self.diagnoses = diagnoses
    observer = members.first(where: \.isSelf)
    self.ownResources = ownResources
  }

  package func problem(of member: ClusterMember) -> NodeProblem? {
    (diagnoses[member.name] ?? NodeDiagnosis()).problem(
      of: member, load: load(of: member), using: resources(of: member), seenBy: observer)
  }

  package func resources(of member: ClusterMember) -> MemberResources? {
    load(of: member)?.resources ?? (member.isSelf ? ownResources : nil)
  }

  /// The number of nodes in each state, and the total capacity and running tasks of the live (alive or suspect) nodes
  /// that have this process's protocol number.
  package struct Totals: Equatable, Sendable {
    package var alive = 0
    package var suspect = 0
    package var dead = 0
    package var left = 0
    package var capacity = 0
    package var running = 0
    package init() {}
  }

  /// The totals over all members with the node role. Suspect nodes count as live, since they may still run tasks.
  package var totals: Totals {
    var totals = Totals()
    for member in members where member.meta.role == .node {
      switch member.state {
      case .alive: totals.alive += 1
      case .suspect: totals.suspect += 1
      case .dead: totals.dead += 1
      case .left: totals.left += 1
      }
      guard let load = load(of: member), load.isCompatible else { continue }
      totals.capacity += load.capacity
      totals.running += load.running
    }
    return totals
  }

  /// The earliest certificate expiry among the live members, and the name of the member that it belongs to.
  package var firstExpiry: (member: String, expiry: CertificateExpiry)? {
    let all = members.filter(\.isAliveOrSuspect).flatMap { member in member.meta.expiries.map { (member.name, $0) } }
    return all.min { $0.1.seconds < $1.1.seconds }
  }

  /// Whether the member is a live node with another protocol number.
  package func isIncompatible(_ member: ClusterMember) -> Bool { load(of: member)?.isCompatible == false }

  /// Returns the member's last reported load, or nil if the member is dead or has left.
  package func load(of member: ClusterMember) -> MemberLoad? {
    member.state == .alive || member.state == .suspect ? loads[member.name] : nil
  }

  /// Returns whether the member is live and reports itself as slow, which means that its event loops lag. The flag in
  /// its last reported load takes precedence over the flag in its gossip metadata.
  func isSlow(_ member: ClusterMember) -> Bool {
    member.isAliveOrSuspect && (load(of: member)?.isSlow ?? member.meta.isSlow)
  }

  /// Returns the body of `GET /nodes`. The filter applies to the member list, but not to the totals in `cluster`.
  package func json(_ filter: NodesFilter = .everything, _ paging: NodesPaging = .everything) -> [UInt8] {
    let totals = totals
    let page = paging.page(of: members.filter { filter.matches($0) }, in: self)
    var writer = JSONWriter()
    writer.object { report in
      report.member("cluster") { value in
        value.object { cluster in
          cluster.member("alive", totals.alive)
          cluster.member("suspect", totals.suspect)
          cluster.member("dead", totals.dead)
          cluster.member("left", totals.left)
          cluster.member("capacity", totals.capacity)
          cluster.member("running", totals.running)
        }
      }
      report.member(MessageVersion.name, MessageVersion.current)
      page.write(into: &report)
      report.array("nodes") { array in for member in page.members { write(member, into: &array) } }
    }
    return writer.bytes
  }

  /// Returns the body of `GET /nodes/{name}`, or nil if there is no such member.
  package func json(of name: String) -> [UInt8]? {
    guard let member = members.first(where: { $0.name == name }) else { return nil }
    var writer = JSONWriter()
    write(member, into: &writer)
    return writer.bytes
  }

  private func write(_ member: ClusterMember, into writer: inout JSONWriter) {
    writer.object { object in
      object.member("name", member.name)
      object.member("role", member.meta.roleName)
      object.member("state", "\(member.state)")
      object.member("http", ifPresent: member.meta.http?.description)
      object.member("gossip", "\(member.gossip)")
      object.member("incarnation", member.incarnation)
      object.member("since", member.since.rfc3339)
      if member.state == .suspect || member.state == .dead && !member.suspectedBy.isEmpty {
        object.member("suspected_by", member.suspectedBy)
      }
      object.member("dead_in_s", ifPresent: member.diesIn.map(Self.seconds))
      object.member("last_answer_s", ifPresent: responseAges[member.name].map(Self.seconds))
      if let problem = problem(of: member) {
        object.member("problem", problem.text)
        object.member("problem_severity", problem.severity.rawValue)
      }
      object.member("version", ifPresent: member.meta.version)
      object.member("tags") { value in
        value.object { tags in
          for (key, text) in member.meta.tags.sorted(by: { $0.key < $1.key }) { tags.member(key, text) }
        }
      }
      object.member("rtt_ms", ifPresent: member.roundTrip.map { Self.rounded($0.inMilliseconds) })
      if member.isAliveOrSuspect, let clock = diagnoses[member.name]?.clock {
        object.member("clock_offset_s", clock.offset.inMilliseconds.rounded() / 1_000)
      }
      let load = load(of: member)
      if let load { Self.write(load, into: &object) }
      if let losses = diagnoses[member.name]?.losses {
        object.member("lost_tasks", losses.tasks)
        if !losses.isSettled { object.member("unsettled", true) }
      }
      if member.meta.lostDirectTasks > 0 { object.member("lost_direct_tasks", member.meta.lostDirectTasks) }
      resources(of: member)?.write(into: &object)
      if load != nil || (member.meta.role == .node && member.isAliveOrSuspect) { object.member("slow", isSlow(member)) }
      for expiry in member.meta.expiries { object.member(expiry.kind.field, expiry.time.rfc3339) }
      if member.isAliveOrSuspect, diagnoses[member.name]?.isEjected == true { object.member("ejected", true) }
      if member.isAliveOrSuspect, member.meta.isStandby { object.member("standby", true) }
      if member.meta.isUnauthenticated { object.member("open", true) }
      if member.meta.role != nil { object.member("draining", member.meta.isDraining || load?.isDraining == true) }
    }
  }

  private static func write(_ load: MemberLoad, into object: inout JSONWriter) {
    if !load.isCompatible { object.member(MessageVersion.name, ifPresent: load.version) }
    object.member("task_types", load.taskTypes)
    if !load.stores.isEmpty { object.member("stores", load.stores) }
    object.member("capacity", load.capacity)
    object.member("running", load.running)
    object.member("queued", load.queued)
    object.member("done", load.done)
    object.member("failed", load.failed)
    object.member("rate_per_s", load.ratePerSecond)
    object.member("loop_lag_ms", load.loopLagMilliseconds)
    load.drainWait?.write(into: &object)
  }

  /// Returns the duration in seconds, rounded to one decimal place and never negative.
  private static func seconds(_ duration: Duration) -> Double { max(0, (duration.inSeconds * 10).rounded() / 10) }

  /// Rounds to whole microseconds, the resolution of a probe's round-trip time.
  static func rounded(_ milliseconds: Double) -> Double { (milliseconds * 1000).rounded() / 1000 }
}
