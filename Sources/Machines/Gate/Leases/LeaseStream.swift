import Clockwork

/// One end of a lease session, which is the channel over which a coordinator grants a node the use of rate limits. It
/// delivers items exactly once and in order, over messages that may be lost, duplicated or reordered.
package struct LeaseStream<Outgoing: Sendable>: Sendable {
  private var unacknowledged = FIFO<Outgoing>()
  /// How many outgoing items the peer has acknowledged.
  package private(set) var offset = 0
  /// How many of the peer's items were accepted.
  package private(set) var received = 0
  /// How many outgoing items have been sent at least once.
  private var sent = 0

  package init() {}

  package var isEmpty: Bool { unacknowledged.isEmpty }
  /// Whether the next message would carry an item that no message has carried.
  package var hasUnsentItems: Bool { sent < offset + min(unacknowledged.count, GateLimits.itemsPerMessage) }

  package mutating func append(_ item: Outgoing) { unacknowledged.append(item) }

  /// The items of the next message, which begin at `offset`.
  package mutating func nextItems() -> [Outgoing] {
    let items = Array(unacknowledged.prefix(GateLimits.itemsPerMessage))
    sent = max(sent, offset + items.count)
    return items
  }

  /// Processes a message from the peer. Its items are ignored if earlier ones are missing, because the peer sends them
  /// again.
  ///
  /// - Parameters:
  ///   - first: the position of the first of `items` in the peer's stream.
  ///   - count: how many outgoing items the peer has received.
  /// - Returns: the incoming items that are new.
  package mutating func accept<Item>(_ items: [Item], from first: Int, acknowledging count: Int) -> ArraySlice<Item> {
    while offset < min(count, sent), unacknowledged.popFirst() != nil { offset += 1 }
    guard first <= received else { return [] }
    let new = items.dropFirst(received - first)
    received += new.count
    return new
  }
}
