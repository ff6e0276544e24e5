import HTTP
import Loop
import Messages
package import Net
import Swim

/// Answers `GET /nodes` and `GET /nodes/{name}`, the same for both roles.
///
/// Guarded by: the loop's thread, on which the server calls it.
package final class NodesView: @unchecked Sendable {
  let membership: Membership
  private let board: LoadBoard
  private let ownStatus: (() -> [UInt8])?
  private let ownResources: ResourceMonitor?
  private let faults: ([ClusterMember]) -> [String: NodeFault]

  /// - Parameters:
  ///   - ownStatus: the body of this process's own `GET /status`, if it is a node; it is not asked over HTTP.
  ///   - ownResources: a coordinator's monitor; a node has its resources in its status.
  ///   - faults: by name, what this process has found wrong with nodes, if it is a coordinator.
  package init(
    membership: Membership, board: LoadBoard, ownStatus: (() -> [UInt8])? = nil, ownResources: ResourceMonitor? = nil,
    faults: @escaping ([ClusterMember]) -> [String: NodeFault] = { _ in [:] }
  ) {
    (self.membership, self.board, self.ownStatus, self.faults) = (membership, board, ownStatus, faults)
    self.ownResources = ownResources
  }

  /// The cluster as this process sees it now.
  package var report: NodesReport {
    var loads = board.loads
    if let ownStatus { loads[membership.name] = MemberLoad(status: ownStatus()) }
    let members = membership.members
    let suspects = members.filter { $0.state == .suspect }.map(\.name)
    var faults = faults(members)
    for member in members where member.meta.role == .node {
      faults[member.name, default: NodeFault()].silence = board.silence(of: member)?.reason
      faults[member.name]?.clock = board.clockOffset(of: member.name)
    }
    return NodesReport(
      members: members, loads: loads, answers: board.answers(of: suspects), faults: faults,
      ownResources: ownResources?.latest)
  }

  /// `GET /nodes`: JSON, or a page where HTML is more welcome.
  package func respond(to exchange: HTTPExchange) {
    let (filter, paging): (NodesFilter, NodesPaging)
    do throws(NodesFilterError) {
      (filter, paging) = (try NodesFilter(exchange.request.query), try NodesPaging(exchange.request.query))
    } catch {
      return exchange.respond(
        Problem(status: 400, code: "bad_filter", title: "Bad filter", detail: error.text))
    }
    board.refresh { [self] in
      guard exchange.request.headers.accept.best(of: [.json, .html]) == .html else {
        return exchange.respond(json: report.json(filter, paging))
      }
      exchange.respond(
        status: 200, headers: HTMLText.headers(allowsOwnStyle: true), body: NodesPage(report: report).html(filter)
      )
    }
  }

  /// `GET /nodes/{name}`.
  package func respond(to exchange: HTTPExchange, name: String) {
    board.refresh { [self] in
      guard let json = report.json(of: name) else {
        return exchange.respond(.noMember(name, exchange.request.path))
      }
      exchange.respond(json: json)
    }
  }
}
