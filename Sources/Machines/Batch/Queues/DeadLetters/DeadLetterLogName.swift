package import Clockwork

/// The name of a dead letter log, which holds the failed tasks of one segment (one of the batches that make up a
/// queue). The log is stored as a pool, the journal's named collection of items. The name contains spaces, which pool
/// names from clients cannot.
package struct DeadLetterLogName: Sendable, Equatable {
  private static let prefix = "dead letters "

  package let queue: UUIDv7
  package let segment: UUIDv7

  package init(queue: UUIDv7, segment: UUIDv7) {
    self.queue = queue
    self.segment = segment
  }

  /// Nil for the name of an ordinary pool.
  package init?(_ text: String) {
    guard text.hasPrefix(Self.prefix) else { return nil }
    let words = text.dropFirst(Self.prefix.count).split(separator: " ")
    guard words.count == 2, let queue = UUIDv7(words[0]), let segment = UUIDv7(words[1]) else { return nil }
    self.init(queue: queue, segment: segment)
  }

  package var text: String { "\(Self.prefix)\(queue.text) \(segment.text)" }
}

extension PoolManifest {
  package var holdsDeadLetters: Bool { DeadLetterLogName(name) != nil }
  /// Whether the pool stores data of a queue, and is not shown to clients.
  package var isInternal: Bool { holdsDeadLetters || KeyLogName(name) != nil }
}
