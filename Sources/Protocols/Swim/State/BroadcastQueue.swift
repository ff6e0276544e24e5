/// The queue of messages that `Swim` gossips to other cluster members, such as "member A is suspect". It is like
/// memberlist's `TransmitLimitedQueue`: each message is sent a limited number of times, and only the newest message
/// about each member is kept.
///
/// Messages with the fewest transmissions go first. Among those, the longest message that fits in the packet goes
/// first, and among equally long messages the newest.
struct BroadcastQueue: Sendable {
  /// A queued message about the member `name`, with its encoded size and the number of times that it has been sent.
  private struct Item: Sendable {
    let name: String
    let message: Message
    let byteCount: Int
    var transmits: Int
  }

  /// A bucket of the items that have the same size and transmit count, oldest first.
  private struct SizeBucket: Sendable {
    let byteCount: Int
    var ids: [UInt64]
  }

  private var items: [UInt64: Item] = [:]
  /// The ID of the queued item about each member, by member name.
  private var ids: [String: UInt64] = [:]
  /// The send order. `tiers[n]` holds the buckets of the items that have been sent n times, longest messages first.
  private var tiers: [[SizeBucket]] = []
  /// The ID of the most recently queued item. IDs count up from 1, so this is also the number of items ever queued.
  private(set) var lastID: UInt64 = 0

  /// The total size that the queued messages would have as parts of a compound packet (a datagram that bundles several
  /// messages), including each part's length field.
  private(set) var byteCount = 0

  var isEmpty: Bool { items.isEmpty }
  var count: Int { items.count }

  /// Returns whether a message about the member `name` is queued.
  func contains(_ name: String) -> Bool { ids[name] != nil }

  /// Queues a message about the member `name`, replacing any earlier message about it.
  mutating func enqueue(_ message: Message, about name: String) {
    if let old = ids[name], let item = items.removeValue(forKey: old) {
      removeFromBucket(old, item)
      byteCount -= item.byteCount + Packet.partLengthBytes
    }
    lastID += 1
    ids[name] = lastID
    let item = Item(name: name, message: message, byteCount: message.encoded.count, transmits: 0)
    items[lastID] = item
    byteCount += item.byteCount + Packet.partLengthBytes
    addToBucket(lastID, item)
  }

  /// Returns the messages for one packet and increments their transmit counts. A returned message stays in the queue
  /// until its count reaches `transmitLimit`.
  ///
  /// - Parameters:
  ///   - capacity: the available bytes. Each message uses its encoded size plus `Packet.partLengthBytes`.
  ///   - maxMessages: the maximum number of messages to return.
  ///   - transmitLimit: the total number of times that each message is sent.
  mutating func dequeue(capacity: Int, maxMessages: Int, transmitLimit: Int) -> [Message] {
    var selected: [(id: UInt64, item: Item)] = []
    var capacity = capacity
    for tier in tiers.indices {
      var bucket = 0
      while bucket < tiers[tier].count, selected.count < maxMessages {
        let size = tiers[tier][bucket].byteCount + Packet.partLengthBytes
        while size <= capacity, selected.count < maxMessages, let id = tiers[tier][bucket].ids.popLast() {
          selected.append((id, items[id]!))
          capacity -= size
        }
        bucket += 1
      }
      tiers[tier].removeAll { $0.ids.isEmpty }
    }
    for (id, item) in selected { recordTransmit(id, item, transmitLimit: transmitLimit) }
    return selected.map(\.item.message)
  }

  private mutating func recordTransmit(_ id: UInt64, _ item: Item, transmitLimit: Int) {
    guard item.transmits + 1 < transmitLimit else {
      items[id] = nil
      ids[item.name] = nil
      byteCount -= item.byteCount + Packet.partLengthBytes
      return
    }
    items[id]!.transmits += 1
    addToBucket(id, items[id]!)
  }

  private mutating func addToBucket(_ id: UInt64, _ item: Item) {
    while tiers.count <= item.transmits { tiers.append([]) }
    let index = bucketIndex(item)
    if index == tiers[item.transmits].count || tiers[item.transmits][index].byteCount != item.byteCount {
      tiers[item.transmits].insert(SizeBucket(byteCount: item.byteCount, ids: []), at: index)
    }
    let position = Self.position(of: id, in: tiers[item.transmits][index].ids)
    tiers[item.transmits][index].ids.insert(id, at: position)
  }

  private mutating func removeFromBucket(_ id: UInt64, _ item: Item) {
    let index = bucketIndex(item)
    let position = Self.position(of: id, in: tiers[item.transmits][index].ids)
    tiers[item.transmits][index].ids.remove(at: position)
    if tiers[item.transmits][index].ids.isEmpty { tiers[item.transmits].remove(at: index) }
  }

  /// Returns the index of the item's bucket in its tier, or the index at which to insert that bucket.
  private func bucketIndex(_ item: Item) -> Int {
    let buckets = tiers[item.transmits]
    var low = 0
    var high = buckets.count
    while low < high {
      let middle = (low + high) / 2
      if buckets[middle].byteCount > item.byteCount { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// Returns the index of `id` in the sorted array `ids`, or the index at which to insert it.
  private static func position(of id: UInt64, in ids: [UInt64]) -> Int {
    var low = 0
    var high = ids.count
    while low < high {
      let middle = (low + high) / 2
      if ids[middle] < id { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
