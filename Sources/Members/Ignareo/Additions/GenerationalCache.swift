internal import Clockwork

/// A cache that is bounded in bytes and in age.
///
/// Two generations approximate LRU. A value that is used moves to the young generation. When the young generation is
/// full or reaches `generationAge`, it replaces the old generation, whose values are dropped.
struct GenerationalCache<Key: Hashable, Value> {
  private typealias Entry = (value: Value, bytes: Int)

  private let generationBytes: Int
  private let generationAge: Duration
  private var young: [Key: Entry] = [:]
  private var old: [Key: Entry] = [:]
  private var youngBytes = 0
  /// The time of the first `expire` call since the generations last rotated.
  private var rotatedAt: Instant?

  init(generationBytes: Int, generationAge: Duration) {
    self.generationBytes = generationBytes
    self.generationAge = generationAge
  }

  mutating func value(for key: Key) -> Value? {
    if let entry = young[key] { return entry.value }
    guard let entry = old[key] else { return nil }
    insert(entry.value, bytes: entry.bytes, for: key)
    return entry.value
  }

  mutating func insert(_ value: Value, bytes: Int, for key: Key) {
    remove(key)
    if youngBytes + bytes > generationBytes { rotate() }
    young[key] = (value, bytes)
    youngBytes += bytes
  }

  mutating func remove(_ key: Key) {
    old[key] = nil
    youngBytes -= young.removeValue(forKey: key)?.bytes ?? 0
  }

  /// Rotates the generations if the young generation has reached its maximum age. Must be called regularly.
  mutating func expire(at now: Instant) {
    guard let rotatedAt else { return rotatedAt = now }
    if now - rotatedAt >= generationAge { rotate() }
  }

  private mutating func rotate() {
    old = exchange(&young, with: [:])
    youngBytes = 0
    rotatedAt = nil
  }
}
