internal import Clockwork
internal import Fetch

/// The `FetchCompiler` of each batch that has recently sent a shard.
struct BatchCompilers {
  private static let capacity = 16
  /// Short, because compiled headers may hold a batch's secrets.
  private static let lifetime = Duration.seconds(10)

  /// The most recently used last.
  private var entries: [(batch: String, compiler: FetchCompiler, usedAt: Instant)] = []

  mutating func compiler(for batch: String, at now: Instant) -> FetchCompiler {
    let known = entries.lastIndex { $0.batch == batch }.map { entries.remove(at: $0).compiler }
    let compiler = known ?? FetchCompiler(urls: .client)
    if entries.count == Self.capacity { entries.removeFirst() }
    entries.append((batch, compiler, now))
    return compiler
  }

  mutating func expire(at now: Instant) { entries.removeAll { now - $0.usedAt > Self.lifetime } }
}
