package import Clockwork

/// The name of a key log, which keeps the idempotency keys of a queue's closed segments after these are deleted. The
/// log is stored as a pool. The name contains a space, which pool names from clients cannot.
package struct KeyLogName: Sendable, Equatable {
  private static let prefix = "keys "

  package let queue: UUIDv7

  package init(queue: UUIDv7) { self.queue = queue }

  /// Nil for the name of any other pool.
  package init?(_ text: String) {
    guard text.hasPrefix(Self.prefix), let queue = UUIDv7(text.dropFirst(Self.prefix.count)) else { return nil }
    self.queue = queue
  }

  package var text: String { Self.prefix + queue.text }
}
