import Clockwork
import Glibc
import JSON
import Loop

/// `ignareo top` on a terminal: the page, drawn anew with each piece of news.
///
/// Guarded by: the loop's thread, on which the command runs.
final class TopScreen: @unchecked Sendable {
  /// The coordinator tells something each second.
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

  /// Until a key or a signal ends it.
  func run() async {
    let story = client.loop.spawn { [self] in await follow() }
    let screen = Screen(on: client.loop) { key in if key == UInt8(ascii: "q") { story.cancel() } }
    self.screen = screen
    // The page shows an outage itself.
    client.group.notify = { _ in }
    draw()
    await story.join().get()
    timer?.cancel()
    screen.close()
  }

  /// A line that is cut is made anew, for as long as somebody looks.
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
