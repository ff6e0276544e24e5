import Clockwork
import Gossip
import Loop
import Net

/// Finds out whether a standby reaches the HTTP API of any node. It sends requests only while it is being asked.
///
/// Guarded by: the loop's thread.
final class NodeProbe: @unchecked Sendable {
  private let client: HTTPClient
  private let board: LoadPoller
  private let loop: EventLoop
  private var nextRefresh = Instant.zero

  init(_ membership: Membership, calls: MemberRequestBuilder, on loop: EventLoop) {
    (client, self.loop) = (HTTPClient(loop: loop, configuration: HTTPClientConfiguration()), loop)
    board = LoadPoller(membership: membership, client: client, requestBuilder: calls, mode: .onDemand)
  }

  /// Judges by the responses to earlier calls.
  func reachesNode() -> Bool {
    if loop.now >= nextRefresh {
      nextRefresh = loop.now + DatabaseLimits.renewal
      board.refresh {}
    }
    return board.lastResponse.map { loop.now - $0 < DatabaseLimits.offerLifetime } ?? false
  }

  func close() {
    board.close()
    client.close()
  }
}
