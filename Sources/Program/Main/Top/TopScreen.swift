import Clockwork
import Glibc
import JSON
import Loop

/// Runs `ignareo top` in a terminal, and redraws the page for each update from the coordinator's event stream.
///
/// Guarded by: the loop's thread, on which the command runs.
final class TopScreen: @unchecked Sendable {
  /// The page is marked as stale after this long without an update. The coordinator sends one every second.
  private static let staleThreshold: Duration = .seconds(3)

  private let client: ClusterClient
  private var snapshot = ClusterSnapshot()
  private var lastUpdateAt: Instant
  private var timer: LoopTimer?
  private var screen: Screen?

  init(_ client: ClusterClient, _ first: JSONValue) {
    self.client = client
    lastUpdateAt = client.loop.now
    snapshot.apply(first)
  }

  /// Runs until the user presses `q` or a signal cancels the command.
  func run() async {
    let followTask = client.loop.spawn { [self] in await follow() }
    let screen = Screen(on: client.loop) { key in if key == UInt8(ascii: "q") { followTask.cancel() } }
    self.screen = screen
    // Suppress the client's connection messages, because the page itself shows an outage.
    client.reportOutages { _ in }
    draw()
    await followTask.join().get()
    timer?.cancel()
    screen.close()
  }

  /// Follows the event stream, and reconnects whenever it breaks, until the task is canceled.
  private func follow() async {
    while !Task.isCancelled {
      try? await client.followCluster { [self] frame in
        lastUpdateAt = client.loop.now
        snapshot.apply(frame)
        draw()
        return true
      }
      try? await client.loop.sleep(for: .seconds(1))
    }
  }

  private func draw() {
    let silence = client.loop.now - lastUpdateAt
    let staleWarning =
      silence < Self.staleThreshold ? nil : "no update for \(Quantity.span(seconds: silence.inSeconds))"
    let page = TopPage(snapshot: snapshot, staleWarning: staleWarning)
    screen?.draw(page.lines(width: Terminal.columns, height: Terminal.rows))
    timer?.cancel()
    timer = client.loop.schedule(after: staleWarning == nil ? Self.staleThreshold : .seconds(1)) { [weak self] in
      self?.draw()
    }
  }
}
