import Clockwork
import Gossip
import Loop
import Net

/// Checks whether a standby coordinator can reach the HTTP API of any node. It sends requests only when `reachesNode`
/// is called.
///
/// Guarded by: the loop's thread.
final class NodeProbe: @unchecked Sendable {
  private let client: HTTPClient
  private let poller: LoadPoller
  private let loop: EventLoop
  private var nextRefresh = Instant.zero

  init(_ membership: Membership, requestBuilder: MemberRequestBuilder, on loop: EventLoop) {
    client = HTTPClient(loop: loop, configuration: HTTPClientConfiguration())
    self.loop = loop
    poller = LoadPoller(membership: membership, client: client, requestBuilder: requestBuilder, mode: .onDemand)
  }

  /// Returns whether a node has responded recently, and starts a new poll if one is due. The result reflects only
  /// earlier polls.
  func reachesNode() -> Bool {
    if loop.now >= nextRefresh {
      nextRefresh = loop.now + DatabaseLimits.renewalInterval
      poller.refresh {}
    }
    return poller.lastResponse.map { loop.now - $0 < DatabaseLimits.offerLifetime } ?? false
  }

  func close() {
    poller.close()
    client.close()
  }
}
