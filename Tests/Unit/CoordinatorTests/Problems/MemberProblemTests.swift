import Batch
import Clockwork
import Gossip
import Loop
import Swim
import Testing

@testable import Coordinator

@Suite("The problems of members") struct MemberProblemTests {
  private static func member(
    _ name: String, _ role: MemberRole = .node, _ state: MemberState = .alive, isStandby: Bool = false,
    days: [CertificateExpiry.Kind: Int] = [:]
  ) -> ClusterMember {
    var meta = MemberMeta(role: role, http: nil)
    meta.isStandby = isStandby
    meta.expiries = days.map { CertificateExpiry($0, seconds: (100 + $1) * 86_400) }
    return ClusterMember(
      name: name, gossip: SocketAddress(ip: "10.0.0.1", port: 7946)!, state: state, incarnation: 1,
      since: Timestamp(milliseconds: 0), meta: meta)
  }

  /// Returns each problem as a string of its kind, severity and subject.
  private static func problems(_ members: ClusterMember..., hasDatabase: Bool = false) -> [String] {
    let report = NodesReport(members: members, loads: [:])
    return MemberProblems(report, hasDatabase: hasDatabase, at: Timestamp(milliseconds: 100 * 86_400_000))
      .all(with: Scheduler(seed: 1), impaired: [], unreachable: [])
      .map { "\($0.cause.kind) \($0.severity.name) \($0.subject.text)" }.sorted()
  }

  @Test("a dead node is an error, a suspect node is a warning, and a node that has left is not reported")
  func states() {
    let found = Self.problems(
      Self.member("a"), Self.member("b", .node, .dead), Self.member("c", .node, .suspect),
      Self.member("d", .node, .left))
    #expect(found == ["node error b", "node warning c"])
  }

  @Test("a missing standby is reported only with PostgreSQL, after a coordinator has died, and while none is alive")
  func standby() {
    let dead = Self.member("old", .coordinator, .dead)
    #expect(Self.problems(dead, hasDatabase: true) == ["no_standby warning old"])
    #expect(Self.problems(dead).isEmpty)
    #expect(Self.problems(Self.member("old", .coordinator, .left), hasDatabase: true).isEmpty)
    #expect(Self.problems(dead, Self.member("new", .coordinator, isStandby: true), hasDatabase: true).isEmpty)
    let deadStandby = Self.member("new", .coordinator, .dead, isStandby: true)
    #expect(Self.problems(deadStandby, hasDatabase: true) == ["no_standby warning new"])
  }

  @Test("a certificate is a warning within 30 days of expiry and an error within 7, and a shared CA is listed once")
  func certificates() {
    let found = Self.problems(
      Self.member("a", days: [.member: 31, .ca: 20]), Self.member("b", days: [.member: 29, .ca: 20]),
      Self.member("c", days: [.member: 6]), Self.member("d", days: [.member: -1]),
      Self.member("e", .node, .left, days: [.member: 1]))
    #expect(found == ["certificate error c", "certificate error d", "certificate warning a", "certificate warning b"])
  }
}
