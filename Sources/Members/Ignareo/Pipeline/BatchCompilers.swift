internal import Clockwork
internal import Fetch

/// An LRU cache with one `FetchCompiler` for each batch from which this node recently received a shard. A compiler
/// turns the arguments of `http` tasks into requests, and compiles the parts that a batch's tasks share only once.
struct BatchCompilers {
  private static let capacity = 16
  /// How long an unused compiler is retained. The time is short, because compiled headers may contain a batch's
  /// secrets.
  private static let lifetime = Duration.seconds(10)

  /// Ordered from least to most recently used.
  private var entries: [(batch: String, compiler: FetchCompiler, usedAt: Instant)] = []

  mutating func compiler(for batch: String, at now: Instant) -> FetchCompiler {
    let cached = entries.lastIndex { $0.batch == batch }.map { entries.remove(at: $0).compiler }
    let compiler = cached ?? FetchCompiler(urls: .client)
    if entries.count == Self.capacity { entries.removeFirst() }
    entries.append((batch, compiler, now))
    return compiler
  }

  mutating func expire(at now: Instant) { entries.removeAll { now - $0.usedAt > Self.lifetime } }
}
