internal import Fetch
internal import Loop

/// Caches the `FetchCompiler` (which turns `http` arguments into requests) that all flows (multi-request tasks) on one
/// event loop share. Flows cannot use their batch's compiler, which belongs to another thread, and a compiler per flow
/// would occupy memory while the flow waits.
///
/// Guarded by: the loop's thread.
final class LoopCompiler: @unchecked Sendable {
  /// How long the compiler is retained. The time is short, because compiled headers may contain a batch's secrets.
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
