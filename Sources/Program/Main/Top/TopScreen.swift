import Clockwork
import Glibc
import JSON
import Loop

/// Runs `ignareo top` in a terminal, and redraws the page for each update from the coordinator's event stream.
///
/// Guarded by: the loop's thread, on which the command runs.
final class TopScreen: @unchecked Sendable {
  /// The page is marked as stale after this long without an update. The coordinator sends one every second.
  private static let patience: Duration = .seconds(3)

  private let client: ClusterClient
  private var picture = ClusterPicture()
  private var heardAt: Instant
  private var timer: LoopTimer?
  private var screen: Screen?

  init(_ client: ClusterClient, _ first: JSONValue) {
    self.client = client
    heardAt = client.loop.now
    picture.take(first)
  }

  /// Runs until the user presses `q` or a signal cancels the command.
  func run() async {
    let story = client.loop.spawn { [self] in await follow() }
    let screen = Screen(on: client.loop) { key in if key == UInt8(ascii: "q") { story.cancel() } }
    self.screen = screen
    // Suppress the client's connection messages, because the page itself shows an outage.
    client.group.notify = { _ in }
    draw()
    await story.join().get()
    timer?.cancel()
    screen.close()
  }

  /// Follows the event stream, and reconnects whenever it breaks, until the task is canceled.
  private func follow() async {
    while !Task.isCancelled {
      try? await client.followCluster { [self] frame in
        heardAt = client.loop.now
        picture.take(frame)
        draw()
        return true
      }
      try? await client.loop.sleep(for: .seconds(1))
    }
  }

  private func draw() {
    let silence = client.loop.now - heardAt
    let doubt = silence < Self.patience ? nil : "no update for \(Quantity.span(seconds: silence.inSeconds))"
    let page = TopPage(picture: picture, doubt: doubt)
    screen?.draw(page.lines(width: Terminal.columns, height: Terminal.rows))
    timer?.cancel()
    timer = client.loop.schedule(after: doubt == nil ? Self.patience : .seconds(1)) { [weak self] in self?.draw() }
  }
}
