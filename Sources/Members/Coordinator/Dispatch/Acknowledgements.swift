import Clockwork
import Gossip
import HTTP
import Loop
import Messages
import Net

/// Notifies nodes of the shards whose results are durable on this coordinator, so that the nodes can discard those
/// results. An acknowledgement is piggybacked on the node's next shard request, or is sent separately if no such
/// request follows soon. A lost acknowledgement only makes the node hold the results in memory for an hour.
///
/// Guarded by: the loop's thread.
final class Acknowledgements: @unchecked Sendable {
  /// The unsent acknowledgements for one node.
  private struct Backlog {
    let authority: Authority
    var ids: [UUIDv7] = []
    var timer: LoopTimer?
    var isSending = false
  }

  /// This coordinator's identity, which each request carries.
  var sender = ShardSender()
  private let client: HTTPClient
  private let requestBuilder: MemberRequestBuilder
  /// How long an acknowledgement waits for the node's next shard request.
  private let maxDelay: Duration
  private var nodes: [String: Backlog] = [:]

  init(
    client: HTTPClient, requestBuilder: MemberRequestBuilder = MemberRequestBuilder(),
    maxDelay: Duration = CoordinatorLimits.acknowledgeWithin
  ) {
    self.client = client
    self.requestBuilder = requestBuilder
    self.maxDelay = maxDelay
  }

  func add(_ ids: [UUIDv7], of node: String, at authority: Authority) {
    guard !ids.isEmpty else { return }
    var backlog = nodes[node] ?? Backlog(authority: authority)
    if backlog.authority != authority {
      backlog.timer?.cancel()
      backlog = Backlog(authority: authority)
    }
    backlog.ids = (backlog.ids + ids).suffix(CoordinatorLimits.maxPendingAcknowledgements)
    if backlog.timer?.isPending != true, !backlog.isSending {
      backlog.timer = client.loop.schedule(after: maxDelay) { [weak self] in
        self?.send(to: node)
      }
    }
    nodes[node] = backlog
  }

  /// Removes and returns the shard IDs to acknowledge in the next request to the node.
  func takeIDs(for node: String) -> [UUIDv7] {
    guard var backlog = nodes[node], !backlog.ids.isEmpty else { return [] }
    let taken = Array(backlog.ids.prefix(CoordinatorLimits.acknowledgementsAtOnce))
    backlog.ids.removeFirst(taken.count)
    if backlog.ids.isEmpty { backlog.timer?.cancel() }
    nodes[node] = backlog
    return taken
  }

  func forget(_ node: String) { nodes.removeValue(forKey: node)?.timer?.cancel() }

  /// Whether no acknowledgement is queued or in flight.
  var isIdle: Bool { nodes.values.allSatisfy { $0.ids.isEmpty && !$0.isSending } }

  func close() {
    for backlog in nodes.values { backlog.timer?.cancel() }
    nodes = [:]
  }

  /// Sends the node's queued acknowledgements as separate requests, one at a time.
  private func send(to node: String) {
    guard let backlog = nodes[node], let id = backlog.ids.first else {
      nodes[node] = nil
      return
    }
    nodes[node]?.ids.removeFirst()
    nodes[node]?.isSending = true
    _ = client.start(
      ShardRequest(node: node, authority: backlog.authority, requestBuilder: requestBuilder).forget(id, from: sender),
      onHead: { _ in },
      onBody: { _ in },
      onEnd: { [weak self] result in
        guard let self, nodes[node]?.authority == backlog.authority else { return }
        // If the node is unreachable, drop its remaining acknowledgements.
        if case .failure = result { nodes[node]?.ids = [] }
        nodes[node]?.isSending = false
        send(to: node)
      })
  }
}
