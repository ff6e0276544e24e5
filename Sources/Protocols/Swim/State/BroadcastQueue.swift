/// The queue of messages to gossip, like memberlist's `TransmitLimitedQueue`. Each message is sent a limited number of
/// times, and only the newest message about each member is kept.
///
/// Messages with the fewest transmissions go first. Ties go to the longest message that fits, then to the newest.
struct BroadcastQueue: Sendable {
  private struct Item: Sendable {
    let name: String
    let message: Message
    let byteCount: Int
    var transmits: Int
  }

  /// A bucket of the items that have the same size and transmit count, oldest first.
  private struct Shelf: Sendable {
    let byteCount: Int
    var numbers: [UInt64]
  }

  private var items: [UInt64: Item] = [:]
  private var numbers: [String: UInt64] = [:]
  /// The buckets, indexed by transmit count. Each tier is sorted by message size, longest first.
  private var tiers: [[Shelf]] = []
  /// The ID of the newest item, which is also the number of items ever queued.
  private(set) var lastNumber: UInt64 = 0

  /// The total size of the queued messages in a compound packet, including their length fields.
  private(set) var byteCount = 0

  var isEmpty: Bool { items.isEmpty }
  var count: Int { items.count }

  func contains(_ name: String) -> Bool { numbers[name] != nil }

  /// Queues a message about the member `name`, replacing any earlier message about it.
  mutating func put(_ message: Message, about name: String) {
    if let old = numbers[name], let item = items.removeValue(forKey: old) {
      unshelve(old, item)
      byteCount -= item.byteCount + Packet.partBytes
    }
    lastNumber += 1
    numbers[name] = lastNumber
    let item = Item(name: name, message: message, byteCount: message.encoded.count, transmits: 0)
    items[lastNumber] = item
    byteCount += item.byteCount + Packet.partBytes
    shelve(lastNumber, item)
  }

  /// Returns the messages for one packet and increments their transmit counts. Removes those that reach `limit`.
  ///
  /// - Parameters:
  ///   - room: the available bytes. Each message uses its encoded size plus `Packet.partBytes`.
  ///   - parts: the maximum number of messages to return.
  ///   - limit: the total number of times that each message is sent.
  mutating func take(room: Int, parts: Int, limit: Int) -> [Message] {
    var taken: [(number: UInt64, item: Item)] = []
    var room = room
    for tier in tiers.indices {
      var shelf = 0
      while shelf < tiers[tier].count, taken.count < parts {
        let size = tiers[tier][shelf].byteCount + Packet.partBytes
        while size <= room, taken.count < parts, let number = tiers[tier][shelf].numbers.popLast() {
          taken.append((number, items[number]!))
          room -= size
        }
        shelf += 1
      }
      tiers[tier].removeAll { $0.numbers.isEmpty }
    }
    for (number, item) in taken { countSent(number, item, limit: limit) }
    return taken.map(\.item.message)
  }

  private mutating func countSent(_ number: UInt64, _ item: Item, limit: Int) {
    guard item.transmits + 1 < limit else {
      items[number] = nil
      numbers[item.name] = nil
      byteCount -= item.byteCount + Packet.partBytes
      return
    }
    items[number]!.transmits += 1
    shelve(number, items[number]!)
  }

  private mutating func shelve(_ number: UInt64, _ item: Item) {
    while tiers.count <= item.transmits { tiers.append([]) }
    let place = shelfPlace(item)
    if place == tiers[item.transmits].count || tiers[item.transmits][place].byteCount != item.byteCount {
      tiers[item.transmits].insert(Shelf(byteCount: item.byteCount, numbers: []), at: place)
    }
    let position = Self.position(of: number, in: tiers[item.transmits][place].numbers)
    tiers[item.transmits][place].numbers.insert(number, at: position)
  }

  private mutating func unshelve(_ number: UInt64, _ item: Item) {
    let place = shelfPlace(item)
    let position = Self.position(of: number, in: tiers[item.transmits][place].numbers)
    tiers[item.transmits][place].numbers.remove(at: position)
    if tiers[item.transmits][place].numbers.isEmpty { tiers[item.transmits].remove(at: place) }
  }

  /// Returns the index of the item's bucket in its tier, or the index at which to insert that bucket.
  private func shelfPlace(_ item: Item) -> Int {
    let shelves = tiers[item.transmits]
    var (low, high) = (0, shelves.count)
    while low < high {
      let middle = (low + high) / 2
      if shelves[middle].byteCount > item.byteCount { low = middle + 1 } else { high = middle }
    }
    return low
  }

  private static func position(of number: UInt64, in numbers: [UInt64]) -> Int {
    var (low, high) = (0, numbers.count)
    while low < high {
      let middle = (low + high) / 2
      if numbers[middle] < number { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
