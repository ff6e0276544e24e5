internal import Clockwork
internal import JSON
internal import Messages

/// The contexts of recent shards. Every shard of a batch repeats the same line, which is parsed and decoded only once.
///
/// Guarded by: the pool's loop.
final class ContextCache {
  private struct Entry {
    let line: [UInt8]
    let context: SharedContext
    var usedAt: Instant
  }

  private static let capacity = 16
  private static let lifetime = Duration.seconds(120)

  /// The most recently used last.
  private var entries: [Entry] = []

  /// Nil for a line that is no context.
  func context(line: ArraySlice<UInt8>, at now: Instant) -> SharedContext? {
    if let index = entries.lastIndex(where: { $0.line.count == line.count && line.firstMatch(of: $0.line) != nil }) {
      var entry = entries.remove(at: index)
      entry.usedAt = now
      entries.append(entry)
      return entry.context
    }
    guard let parsed = BatchContext(line: line) else { return nil }
    if entries.count == Self.capacity { entries.removeFirst() }
    let context = SharedContext(parsed.value)
    entries.append(Entry(line: Array(line), context: context, usedAt: now))
    return context
  }

  func expire(at now: Instant) { entries.removeAll { now - $0.usedAt > Self.lifetime } }
}
