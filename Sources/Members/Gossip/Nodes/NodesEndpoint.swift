import HTTP
import Loop
import Messages
package import Net
import Swim

/// The HTTP handler for `GET /nodes` and `GET /nodes/{name}`, which list the cluster's members. It runs on both nodes
/// (the members that run tasks) and coordinators (the members that distribute tasks).
///
/// Guarded by: the event loop's thread. The HTTP server calls the handler on that thread.
package final class NodesEndpoint: @unchecked Sendable {
  let membership: Membership
  /// Fetches and caches each other node's load: its `GET /status` response, with its capacity and task counts.
  private let poller: LoadPoller
  private let ownStatus: (() -> [UInt8])?
  private let ownResources: ResourceMonitor?
  private let diagnoses: ([ClusterMember]) -> [String: NodeDiagnosis]

  /// Creates the handler.
  ///
  /// - Parameters:
  ///   - ownStatus: returns the body of this process's `GET /status`. A node passes it so as not to poll itself.
  ///   - ownResources: this process's resource monitor. Only a coordinator passes it, since a node's `ownStatus`
  ///     already includes resource usage.
  ///   - diagnoses: returns the problems detected with the given members, by node name. Only a coordinator passes it.
  package init(
    membership: Membership, poller: LoadPoller, ownStatus: (() -> [UInt8])? = nil, ownResources: ResourceMonitor? = nil,
    diagnoses: @escaping ([ClusterMember]) -> [String: NodeDiagnosis] = { _ in [:] }
  ) {
    self.membership = membership
    self.poller = poller
    self.ownStatus = ownStatus
    self.diagnoses = diagnoses
    self.ownResources = ownResources
  }

  /// A snapshot of the cluster as this process currently sees it.
  package var report: NodesReport {
    var loads = poller.loads
    if let ownStatus { loads[membership.name] = MemberLoad(status: ownStatus()) }
    let members = membership.members
    let suspects = members.filter { $0.state == .suspect }.map(\.name)
    var diagnoses = diagnoses(members)
    for member in members where member.meta.role == .node {
      diagnoses[member.name, default: NodeDiagnosis()].pollFailure = poller.unresponsiveness(of: member)?.reason
      diagnoses[member.name]?.clock = poller.clockOffset(of: member.name)
    }
    return NodesReport(
      members: members, loads: loads, responseAges: poller.responseAges(of: suspects), diagnoses: diagnoses,
      ownResources: ownResources?.latest)
  }

  package static let operations = RouteOperation.reads(
    ["find"] + NodesPaging.parameters, lists: ["state", "role", "tag"])

  /// Handles `GET /nodes`. Responds with JSON, or with HTML if the `Accept` header prefers it.
  package func respond(to exchange: HTTPExchange) {
    let (filter, paging): (NodesFilter, NodesPaging)
    do throws(NodesFilterError) {
      filter = try NodesFilter(exchange.request.query)
      paging = try NodesPaging(exchange.request.query)
    } catch {
      return exchange.respond(
        Problem(status: 400, code: "bad_filter", title: "Bad filter", detail: error.text))
    }
    poller.refresh { [self] in
      guard exchange.request.headers.accept.best(of: [.json, .html]) == .html else {
        return exchange.respond(json: report.json(filter, paging))
      }
      exchange.respond(
        status: 200, headers: HTMLText.headers(allowsInlineStyle: true), body: NodesPage(report: report).html(filter)
      )
    }
  }

  /// Handles `GET /nodes/{name}`.
  package func respond(to exchange: HTTPExchange, name: String) {
    poller.refresh { [self] in
      guard let json = report.json(of: name) else {
        return exchange.respond(.noMember(name, exchange.request.path))
      }
      exchange.respond(json: json)
    }
  }
}
