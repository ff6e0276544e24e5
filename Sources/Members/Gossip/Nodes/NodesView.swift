import HTTP
import Loop
import Messages
package import Net
import Swim

/// The HTTP handler for `GET /nodes` and `GET /nodes/{name}`, on both nodes and coordinators.
///
/// Guarded by: the loop's thread, on which the server calls it.
package final class NodesView: @unchecked Sendable {
  let membership: Membership
  private let board: LoadBoard
  private let ownStatus: (() -> [UInt8])?
  private let ownResources: ResourceMonitor?
  private let faults: ([ClusterMember]) -> [String: NodeFault]

  /// - Parameters:
  ///   - ownStatus: on a node, returns the body of its own `GET /status`, so that it need not poll itself.
  ///   - ownResources: on a coordinator, its resource monitor. A node includes its resources in its status.
  ///   - faults: on a coordinator, returns the problems that it has detected with the nodes, by name.
  package init(
    membership: Membership, board: LoadBoard, ownStatus: (() -> [UInt8])? = nil, ownResources: ResourceMonitor? = nil,
    faults: @escaping ([ClusterMember]) -> [String: NodeFault] = { _ in [:] }
  ) {
    (self.membership, self.board, self.ownStatus, self.faults) = (membership, board, ownStatus, faults)
    self.ownResources = ownResources
  }

  /// A snapshot of the cluster as this process currently sees it.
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

  /// Handles `GET /nodes`. Responds with JSON, or with HTML if the `Accept` header prefers it.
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

  /// Handles `GET /nodes/{name}`.
  package func respond(to exchange: HTTPExchange, name: String) {
    board.refresh { [self] in
      guard let json = report.json(of: name) else {
        return exchange.respond(.noMember(name, exchange.request.path))
      }
      exchange.respond(json: json)
    }
  }
}
