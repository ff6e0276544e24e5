import Batch
import Clockwork
import Gossip
import HTTP
import JSON
import Loop
import Messages
import Net

/// Serves the parts of the coordinator's API that describe the cluster: nodes, task types, metrics and the
/// coordinator's own status. It also polls the nodes and reports their state to the dispatcher.
///
/// Guarded by: the loop's thread.
final class ClusterView: @unchecked Sendable {
  let service: CoordinatorService
  let membership: Membership
  /// The metrics of the failover group (the coordinators that share a PostgreSQL journal).
  var groupMetrics = GroupMetrics()
  let resources = ResourceMonitor()
  private let poller: LoadPoller
  private let nodes: NodesEndpoint
  private let gossipKeys: KeysEndpoint
  private let watch: NodeWatch
  /// The event loop's lag, sampled once a second.
  private(set) var lags = DurationHistogram()
  private var timer: LoopTimer?
  private let startedAt: Instant
  /// Identifies to clients which coordinators share idempotency keys. For a journal on files the ID is random, because
  /// a copy of the directory has the original's identity but lacks its later idempotency keys.
  private let journalID: String

  /// - Parameter groupID: the common ID of the coordinators that share a PostgreSQL journal; nil for one on files.
  init(service: CoordinatorService, membership: Membership, groupID: String? = nil) {
    self.service = service
    self.membership = membership
    journalID = groupID ?? FencedWriter.makeToken()
    poller = LoadPoller(
      membership: membership, client: service.client, requestBuilder: service.requestBuilder, mode: .continuous)
    watch = NodeWatch(
      membership: membership, poller: poller, dispatcher: service.dispatcher, nodes: service.nodes, loop: service.loop,
      log: service.log)
    nodes = NodesEndpoint(
      membership: membership, poller: poller, ownResources: resources,
      diagnoses: { [dispatcher = service.dispatcher, nodeRegistry = service.nodes, watch] members in
        let scheduler = dispatcher.scheduler
        var diagnoses: [String: NodeDiagnosis] = Dictionary(minimumCapacity: members.count)
        for node in scheduler.ejectedNodes { diagnoses[node.name, default: NodeDiagnosis()].ejection = node.cause }
        for (name, text) in dispatcher.findings.impairments(in: scheduler) {
          diagnoses[name, default: NodeDiagnosis()].impairment = text
        }
        for (name, text) in dispatcher.findings.warnings(in: scheduler) {
          diagnoses[name, default: NodeDiagnosis()].taskWarning = text
        }
        // The nodes whose tasks may still turn out to be lost.
        let unsettled = dispatcher.query { $0.unsettledNodes }
        for member in members {
          if let text = watch.gossipProblem(of: member) {
            diagnoses[member.name, default: NodeDiagnosis()].gossipFailure = text
          }
          guard member.meta.role == .node else { continue }
          // The number of tasks lost with this node, and whether that number is final.
          diagnoses[member.name, default: NodeDiagnosis()].losses = (
            nodeRegistry.lostTasks[member.name], !unsettled.contains(member.name)
          )
        }
        return diagnoses
      })
    gossipKeys = KeysEndpoint(membership: membership)
    startedAt = service.loop.now
    // Gives the node registry the names of the live nodes, or nil while none is known.
    service.nodes.expectedNodes = { [weak watch] in
      let nodes = watch?.liveNames ?? []
      return nodes.isEmpty ? nil : nodes
    }
    service.nodes.ownProcess = membership.meta.started.map {
      MemberProcessID(name: membership.name, started: $0, boot: groupID == nil ? BootClock.id : nil)
    }
    service.nodes.findings = NodeFindings(poller: poller)
    recordLag()
  }

  /// The time since which no node has responded to a poll: the last response, or this view's creation if there was
  /// none.
  var nodesSilentSince: Instant { poller.lastResponse ?? startedAt }

  func close() {
    service.loop.execute { [self] in
      poller.close()
      watch.close()
      timer?.cancel()
    }
  }

  private func recordLag() {
    lags.record(service.loop.lag)
    timer = service.loop.schedule(after: .seconds(1)) { [weak self] in self?.recordLag() }
  }

  /// The callbacks through which `CoordinatorAPI` serves the cluster-related routes.
  var apiEnvironment: CoordinatorAPI.Environment {
    CoordinatorAPI.Environment(
      status: { self.status }, metrics: { self.write(into: &$0) }, nodes: { self.nodes.respond(to: $0) },
      node: { self.nodes.respond(to: $0, name: $1) }, keys: { self.gossipKeys.respond(to: $0) },
      taskTypes: { self.respondWithTaskTypes($0) },
      nodeDrain: { self.nodes.drain($0, name: $1, self.service.client, self.service.requestBuilder) },
      nodesReport: { self.nodes.report },
      readinessProblem: {
        if let conflict = self.membership.nameConflict { return .nameTaken(conflict) }
        // A coordinator that has reached `--keep` stays ready, because reads and cancellations free its space.
        return self.service.journal.engine.failure.map { .unready($0) }
      }, hasDatabase: groupMetrics.hosts != nil, journalID: journalID)
  }

  /// The response body of `GET /status`.
  private var status: [UInt8] {
    let totals = nodes.report.totals
    let tasks = service.dispatcher.taskTotals
    var writer = JSONWriter()
    writer.object {
      $0.member("name", membership.name)
      $0.member("role", "coordinator")
      $0.member("version", Release.version)
      $0.member("uptime_s", (service.loop.now - startedAt).inSeconds.rounded())
      $0.member("batches", service.dispatcher.runningBatches)
      $0.member("running", tasks.running)
      $0.member("queued", tasks.waiting)
      $0.object("nodes") {
        $0.member("alive", totals.alive)
        $0.member("suspect", totals.suspect)
        $0.member("dead", totals.dead)
        $0.member("left", totals.left)
        $0.member("capacity", totals.capacity)
      }
      $0.member("draining", service.isDraining)
      let fencing = service.fencing
      $0.member("epoch", fencing.sender.epoch)
      $0.member("standing", fencing.standing.name)
      $0.member("standing_detail", ifPresent: fencing.standingDetail)
      $0.member("standby", false)
      $0.member("journal_id", journalID)
      $0.member("open", service.isExposedUnauthenticated)
      $0.member("connections", service.connectionCount)
      $0.member("loop_lag_ms", TaskResult.rounded(service.loop.lag.inMilliseconds))
      $0.member("rss_bytes", ResidentMemory.bytes)
    }
    return writer.bytes
  }

  /// Handles `GET /task-types`. Lists the task types that the live nodes can run, and fetches each type's description
  /// from a node that has it.
  private func respondWithTaskTypes(_ exchange: HTTPExchange) {
    let liveNodes = watch.liveNodes
    let loads = poller.loads
    var nodesOfType: [String: [ClusterMember]] = [:]
    for member in liveNodes {
      for type in loads[member.name]?.taskTypes ?? [] { nodesOfType[type, default: []].append(member) }
    }
    let list = TaskTypeList(nodes: nodesOfType.mapValues { $0.map(\.name) })
    // Greedily choose a small set of nodes that together have every type.
    var nodesToQuery: [ClusterMember] = []
    for (_, members) in nodesOfType.sorted(by: { $0.key < $1.key }) {
      if !members.contains(where: { member in nodesToQuery.contains { $0.name == member.name } }),
        let first = members.first
      {
        nodesToQuery.append(first)
      }
    }
    let client = service.client
    let requestBuilder = service.requestBuilder
    let requests = nodesToQuery.compactMap { member in
      member.meta.http.map { requestBuilder.request("/task-types", of: member.name, at: $0) }
    }
    service.loop.spawn {
      var described = list
      for var request in requests {
        request.timeout = .seconds(2)
        guard let response = try? await client.fetch(request), response.status == 200 else { continue }
        described.addDescriptions(response.body)
      }
      exchange.respond(json: described.bytes)
    }
  }
}
