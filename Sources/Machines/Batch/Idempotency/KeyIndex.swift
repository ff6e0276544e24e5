import Clockwork

/// Holds pages of idempotency keys, and finds a key by its hash.
///
/// Linear hashing (Litwin, 1980) with chains: the index grows by splitting one bucket at a time, so no insertion
/// rehashes more than a few keys. A key takes 32 bytes for its entry, 4 for its link, and 2 for half a bucket.
struct KeyIndex: Sendable {
  /// A page keeps its number until it is removed. The number is then reused.
  typealias PageNumber = Int
  /// `page * KeyPage.capacity + offset`.
  private typealias Address = UInt32

  private struct Slot: Sendable {
    var page: KeyPage
    /// For each entry, the next one in its bucket.
    var links: [Address] = []
  }

  private static let endOfChain = Address.max
  private static let keysPerBucket = 2

  private(set) var count = 0
  private var slots: [Slot] = []
  private var freeSlots: [PageNumber] = []
  private var buckets = ChunkedArray<Address>()
  /// The greatest power of two that is at most the number of buckets.
  private var base = 1
  /// Odd and secret, so that a client cannot choose keys that share a bucket.
  private let multiplier: UInt64

  init(seed: UInt64) {
    multiplier = seed | 1
    buckets.append(Self.endOfChain)
  }

  var pageCount: Int { slots.count - freeSlots.count }

  /// The size of the entries, links, slots and buckets, without the allocator's rounding of full pages.
  var byteCount: Int {
    let entry = MemoryLayout<KeyEntry>.stride
    let address = MemoryLayout<Address>.stride
    return slots.reduce(slots.capacity * MemoryLayout<Slot>.stride + buckets.count * address) {
      $0 + min($1.page.entries.capacity, KeyPage.capacity) * entry + min($1.links.capacity, KeyPage.capacity) * address
    }
  }

  subscript(number: PageNumber) -> KeyPage { slots[number].page }

  /// A key that was forgotten and used again may be loaded twice, so this returns the newest match.
  func find(_ hash: KeyEntry.Hash) -> (entry: KeyEntry, destination: UUIDv7)? {
    var newest: (page: PageNumber, offset: Int)?
    var address = buckets[bucket(of: hash)]
    while address != Self.endOfChain {
      let (page, offset) = Self.position(of: address)
      let isMatch = slots[page].page.entries[offset].hash == hash
      if isMatch, self[page].time >= newest.map({ self[$0.page].time }) ?? .min { newest = (page, offset) }
      address = slots[page].links[offset]
    }
    return newest.map { (self[$0.page].entries[$0.offset], self[$0.page].destination) }
  }

  /// Adds the buckets for this many keys. Adding many at once is quick only while the index is empty.
  mutating func reserveCapacity(_ keyCount: Int) {
    while keyCount > buckets.count * Self.keysPerBucket { split() }
  }

  mutating func add(_ page: KeyPage) -> PageNumber {
    let number = freeSlots.popLast() ?? slots.count
    if number == slots.count { slots.append(Slot(page: page)) } else { slots[number].page = page }
    slots[number].links.reserveCapacity(page.entries.count)
    for entry in page.entries { link(entry, in: number) }
    return number
  }

  /// - Precondition: the page is not full.
  mutating func append(_ entry: KeyEntry, to number: PageNumber, at time: Int64) {
    slots[number].page.time = max(time, slots[number].page.time)
    slots[number].page.entries.append(entry)
    link(entry, in: number)
  }

  /// Frees the spare capacity of a page that gets no more keys.
  mutating func compact(_ number: PageNumber) {
    // Unlike `Array.init`, `map` always allocates, and exactly as much as it needs.
    slots[number].page.entries = slots[number].page.entries.map { $0 }
    slots[number].links = slots[number].links.map { $0 }
  }

  mutating func remove(_ number: PageNumber) {
    for (offset, entry) in slots[number].page.entries.enumerated() {
      unlink(Self.address(of: offset, in: number), from: bucket(of: entry.hash))
    }
    count -= slots[number].links.count
    slots[number].page.entries = []
    slots[number].links = []
    freeSlots.append(number)
  }

  // MARK: Chains

  private static func address(of offset: Int, in page: PageNumber) -> Address {
    Address(page * KeyPage.capacity + offset)
  }

  private static func position(of address: Address) -> (page: PageNumber, offset: Int) {
    (Int(address) / KeyPage.capacity, Int(address) % KeyPage.capacity)
  }

  private subscript(after address: Address) -> Address {
    get {
      let (page, offset) = Self.position(of: address)
      return slots[page].links[offset]
    }
    set {
      let (page, offset) = Self.position(of: address)
      slots[page].links[offset] = newValue
    }
  }

  private func bucket(of hash: KeyEntry.Hash) -> Int {
    let bucket = Int((hash.high &* multiplier) >> 32) & (2 * base - 1)
    return bucket < buckets.count ? bucket : bucket - base
  }

  /// Puts the page's first entry that has no link at the head of its chain.
  private mutating func link(_ entry: KeyEntry, in number: PageNumber) {
    let address = Self.address(of: slots[number].links.count, in: number)
    let bucket = bucket(of: entry.hash)
    slots[number].links.append(exchange(&buckets[bucket], with: address))
    count += 1
    reserveCapacity(count)
  }

  private mutating func unlink(_ address: Address, from bucket: Int) {
    var previous = buckets[bucket]
    guard previous != address else { return buckets[bucket] = self[after: address] }
    while self[after: previous] != address { previous = self[after: previous] }
    self[after: previous] = self[after: address]
  }

  /// Adds a bucket, and moves into it its share of the bucket that is `base` before it.
  private mutating func split() {
    var address = exchange(&buckets[buckets.count - base], with: Self.endOfChain)
    buckets.append(Self.endOfChain)
    if buckets.count == 2 * base { base *= 2 }
    while address != Self.endOfChain {
      let (page, offset) = Self.position(of: address)
      let bucket = bucket(of: slots[page].page.entries[offset].hash)
      let head = exchange(&buckets[bucket], with: address)
      address = exchange(&slots[page].links[offset], with: head)
    }
  }
}
