internal import Clockwork
internal import JSON
internal import Messages

/// Caches the batch contexts of recent shards. A batch context is a JSON value that all tasks of a batch share. Every
/// shard of the batch repeats it as the same line, which this cache lets the node parse and decode only once.
///
/// Guarded by: the task pool's event loop.
final class ContextCache {
  private struct Entry {
    let line: [UInt8]
    let context: SharedContext
    var usedAt: Instant
  }

  private static let capacity = 16
  private static let lifetime = Duration.seconds(120)

  /// Ordered from least to most recently used.
  private var entries: [Entry] = []

  /// Returns the context that a shard's line contains, or nil if the line is not a context line.
  func context(line: ArraySlice<UInt8>, at now: Instant) -> SharedContext? {
    // With equal lengths, a match means that the lines are equal.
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
