internal import Fetch
internal import Loop

/// The `FetchCompiler` for the requests of all flows on one loop. A batch's own compiler belongs to another thread, and
/// one for each flow would cost memory while the flow waits.
///
/// Guarded by: the loop's thread.
final class LoopCompiler: @unchecked Sendable {
  /// Short, because compiled headers may hold a batch's secrets.
  private static let lifetime = Duration.seconds(1)

  private let loop: EventLoop
  private var cached: FetchCompiler?

  init(_ loop: EventLoop) { self.loop = loop }

  var current: FetchCompiler {
    if let cached { return cached }
    let compiler = FetchCompiler(urls: .client)
    cached = compiler
    _ = loop.schedule(after: Self.lifetime) { self.cached = nil }
    return compiler
  }
}
