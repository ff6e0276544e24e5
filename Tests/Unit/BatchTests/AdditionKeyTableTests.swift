import Clockwork
import Testing

@testable import Batch

@Suite struct AdditionKeyTableTests {
  private typealias Scope = AdditionKeyTable.Scope

  private static let day: Int64 = 86_400_000
  private static let tenMinutes: Int64 = 600_000
  private static let busy = Scope.queue(id(1))
  private static let quiet = Scope.queue(id(2))

  private static func id(_ number: Int) -> UUIDv7 {
    UUIDv7(at: Timestamp(milliseconds: 1), random: 0, UInt64(number) << 2)
  }

  private static func entry(_ number: Int) -> KeyEntry {
    var random = SplitMix64(seed: UInt64(number))
    let hash = KeyEntry.Hash(high: random.next(), low: UInt64(number))
    return KeyEntry(hash, fingerprint: ~hash.low, receipt: TaskReceipt(first: number, duplicates: 0))
  }

  private static func table(capacity: Int) -> AdditionKeyTable {
    let budget = KeyBudget(memoryBytes: capacity * 40 * 8, storageBytes: .max)
    return AdditionKeyTable(budget: budget, lifetime: day, seed: 0x9e37_79b9_7f4a_7c15)
  }

  /// Adds keys until one is refused, and returns how many were not.
  @discardableResult private static func add(
    _ numbers: Range<Int>, to scope: Scope, _ table: inout AdditionKeyTable, at now: Int64
  ) -> Int {
    for number in numbers {
      guard table.makeSpace(for: scope, at: now) else { return number - numbers.lowerBound }
      table.insert(entry(number), in: scope, destination: scope.id, at: now)
    }
    return numbers.count
  }

  @Test("15 million additions at 20,000 a second stay within the default budget, and keep ten minutes of keys")
  func fullRate() {
    let budget = KeyBudget(memoryBytes: 4 << 30, storageBytes: 20 << 30)
    var table = AdditionKeyTable(budget: budget, lifetime: 7 * Self.day, seed: 0x9e37_79b9_7f4a_7c15)
    var refused = 0
    var forgotten = 0
    var largestBytes = 0
    for now in 0..<750_000 {
      refused += 20 - Self.add(now * 20..<now * 20 + 20, to: Self.busy, &table, at: Int64(now))
      // The first key of the millisecond that is just under ten minutes ago.
      if now >= 599_999, table.find(Self.entry((now - 599_999) * 20).hash) == nil { forgotten += 1 }
      if now % 5_000 == 0 { largestBytes = max(largestBytes, table.byteCount) }
    }
    #expect(refused == 0 && forgotten == 0)
    #expect((13_000_000...budget.capacity).contains(table.count) && table.find(Self.entry(0).hash) == nil)
    #expect(largestBytes <= 512 << 20 && table.byteCount <= 39 * table.count)
  }

  @Test("the smaller of the two eighths is the budget")
  func budget() {
    let small = KeyBudget(memoryBytes: 4 << 30, storageBytes: 16_000_000)
    #expect(small.capacity == 62_500 && !small.isLimitedByMemory)
    #expect(KeyBudget(memoryBytes: 64_000_000, storageBytes: 20 << 30).capacity == 200_000)
  }

  @Test("a busy queue is refused while its keys are young, and costs a quiet one nothing")
  func fairness() {
    var table = Self.table(capacity: 32_000)
    Self.add(0..<100, to: Self.quiet, &table, at: 0)
    let now = Self.day / 2
    #expect(Self.add(1_000..<100_000, to: Self.busy, &table, at: now) == 31_900)
    #expect(table.refuses(Self.busy, at: now + Self.tenMinutes - 1) && !table.refuses(Self.quiet, at: now))
    #expect(Self.add(100..<200, to: Self.quiet, &table, at: now) == 100)
    #expect(!table.refuses(Self.busy, at: now + Self.tenMinutes))
    #expect(Self.add(100_000..<120_000, to: Self.busy, &table, at: now + Self.tenMinutes) == 20_000)
    #expect((0..<200).allSatisfy { table.find(Self.entry($0).hash)?.entry == Self.entry($0) })
    #expect(table.takeShrunkScopes() == [Self.busy] && table.count <= 32_000)
  }

  @Test("several busy queues leave a part of the margin to a quiet one")
  func margin() {
    var table = Self.table(capacity: 320_000)
    for queue in 1...2 { Self.add(queue << 20..<(queue + 1) << 20, to: .queue(Self.id(10 + queue)), &table, at: 0) }
    #expect(Self.add(0..<200, to: Self.quiet, &table, at: 0) == 200 && table.count <= 330_000)
  }

  @Test("young keys beyond the budget leave the margin to a quiet queue", arguments: [true, false])
  func overrun(isLoaded: Bool) {
    var table = Self.table(capacity: isLoaded ? 3_200 : 6_400)
    for number in 0..<6_400 {
      if isLoaded {
        table.load(Self.entry(number), in: Self.busy, destination: Self.busy.id, at: 0)
      } else {
        table.insert(Self.entry(number), in: Self.busy, destination: Self.busy.id, at: 0)
      }
    }
    var admitted = 0
    for round in 1...3 {
      table.budget.storageBytes = 3_200 * 32 * 8
      admitted += Self.add(round << 20..<(round + 1) << 20, to: Self.quiet, &table, at: 0)
    }
    #expect((90...100).contains(admitted) && table.refuses(Self.busy, at: 0))
  }

  @Test("requests in progress count toward the budget")
  func pending() {
    var table = Self.table(capacity: 1_000)
    Self.add(0..<900, to: Self.busy, &table, at: 0)
    #expect(!table.refuses(Self.busy, pending: 99, at: 0) && table.refuses(Self.busy, pending: 100, at: 0))
  }

  @Test("a queue's keys expire, and those of an open batch or a pool last until it is removed")
  func expiry() {
    var table = Self.table(capacity: 32_000)
    let pool = Scope.batchOrPool(Self.id(3))
    Self.add(0..<1_000, to: Self.quiet, &table, at: 0)
    Self.add(1_000..<2_000, to: pool, &table, at: 0)
    var counts: [Int] = []
    for now in [Self.day - 1, Self.day, Self.day] {
      _ = table.sweep(upTo: 3, at: now)
      counts.append(table.count)
    }
    #expect(counts == [2_000, 2_000 - 3 * 256, 1_000] && table.oldestTime(in: Self.quiet) == nil)
    table.remove(pool)
    let hasMore = table.sweep(upTo: 100, at: Self.day)
    #expect(!hasMore && table.count == 0)
  }

  @Test("a smaller budget forgets only the keys that are ten minutes old")
  func shrinking() {
    var table = Self.table(capacity: 32_000)
    Self.add(0..<2_560, to: Self.busy, &table, at: 0)
    Self.add(2_560..<5_120, to: Self.busy, &table, at: 1)
    table.budget.storageBytes = 1
    _ = table.sweep(upTo: .max, enforcesBudget: false, at: Self.tenMinutes)
    #expect(table.count == 5_120)
    _ = table.sweep(upTo: .max, at: Self.tenMinutes)
    #expect(table.count == 2_560 && table.find(Self.entry(2_560).hash) != nil)
  }

  @Test("a key that was used again after it was forgotten has its newer receipt, in any order of loading")
  func reusedKey() {
    for times in [[1, 2], [2, 1]] as [[Int64]] {
      var table = Self.table(capacity: 1_000)
      for time in times {
        var page = KeyPage(destination: Self.id(Int(time)), time: time)
        page.entries = [Self.entry(0)]
        table.load(page, in: Self.busy)
      }
      #expect(table.find(Self.entry(0).hash)?.destination == Self.id(2))
    }
  }

  @Test("a stored page has this layout, and at most 32 bytes for each key")
  func storedPage() {
    var page = KeyPage(destination: UUIDv7(high: 0x7001, low: 1 << 63 | 2)!, time: 3)
    page.entries = [KeyEntry(.init(high: 4, low: 5), fingerprint: 6, receipt: TaskReceipt(first: 7, duplicates: 0))]
    let words = [0x7001, 1 << 63 | 2, 3, 4, 5, 6] as [UInt64]
    let bytes: [UInt8] = words.flatMap { withUnsafeBytes(of: $0.littleEndian) { [UInt8]($0) } } + [7, 0, 0, 0]
    #expect(page.bytes == bytes && KeyPage(bytes[...]) == page)
    #expect((0..<bytes.count).allSatisfy { KeyPage(bytes[..<$0]) == nil })
    page.entries = (0..<KeyPage.capacity).map(Self.entry)
    #expect(page.bytes.count < 29 * KeyPage.capacity)
  }

  @Test("through rotations and restarts, each young key keeps its receipt, within the budget", arguments: 0..<8)
  func promise(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var table = Self.table(capacity: 3_000)
    var young = FIFO<(number: Int, scope: Scope, segment: UUIDv7, time: Int64)>()
    var logs: [(scope: Scope, bytes: [UInt8])] = []
    // Each of three queues has two open segments.
    var segments = (0..<6).map { Self.id(100 + $0) }
    var now: Int64 = 0
    var refusals = 0
    for number in 0..<30_000 {
      now += .random(in: 0...(number / 5_000 % 2 == 0 ? 100 : 1_000), using: &random)
      let lane = [0, 0, 0, 0, 0, 0, 1, 2, 2, 2, 3, 4, 5].randomElement(using: &random)!
      let scope = Scope.queue(Self.id(lane / 2))
      let isRefused = table.refuses(scope, at: now)
      try #require(table.makeSpace(for: scope, at: now) != isRefused)
      refusals += isRefused ? 1 : 0
      if !isRefused {
        table.insert(Self.entry(number), in: scope, destination: segments[lane], at: now)
        young.append((number, scope, segments[lane], now))
      }
      let restarts = number % 4_999 == 0
      for lane in restarts ? Array(0..<6) : Int.random(in: 0..<500, using: &random) == 0 ? [lane] : [] {
        let scope = Scope.queue(Self.id(lane / 2))
        logs += table.seal(segments[lane], in: scope).map { (scope, $0.bytes) }
        segments[lane] = Self.id(1_000 + number * 6 + lane)
      }
      if restarts {
        logs.removeAll { KeyPage($0.bytes[...])?.time ?? 0 < table.oldestTime(in: $0.scope) ?? .max }
        table = Self.table(capacity: 3_000)
        table.reserveCapacity(.random(in: 0...3_000, using: &random))
        for (scope, bytes) in logs { table.load(try #require(KeyPage(bytes[...])), in: scope) }
        _ = table.sweep(upTo: .max, at: now)
      }
      while let oldest = young.first, oldest.time <= now - Self.tenMinutes { _ = young.popFirst() }
      guard number % 500 == 0 || restarts else { continue }
      let isKept = young.allSatisfy { key in
        table.find(Self.entry(key.number).hash).map { $0 == (Self.entry(key.number), key.segment) } == true
      }
      try #require(isKept)
      try #require(table.count <= 3_000 + 3_000 / 32 + 1)
    }
    #expect(refusals > 0)
  }
}
