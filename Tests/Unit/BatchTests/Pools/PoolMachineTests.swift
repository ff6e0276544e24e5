import Batch
import Clockwork
import Testing

/// Tests how `PoolMachine` builds tasks from the items of pools (named collections of input values).
@Suite struct PoolMachineTests {
  static let ids = (0..<9).map { UUIDv7("0197a000-0000-7000-8000-00000000000\($0)")! }

  /// A `PoolMachine` and the effects that it has produced.
  private struct Bench {
    var machine = PoolMachine()
    var made: [UUIDv7: [[ItemUse]]] = [:]
    var settled: [ItemSettlement] = []
    var exhausted: [UUIDv7] = []

    mutating func feed(_ inputs: PoolMachine.Input...) {
      for input in inputs {
        var effects: [PoolMachine.Effect] = []
        machine.handle(input, into: &effects)
        for effect in effects {
          switch effect {
          case .createTasks(let batch, let tasks): made[batch, default: []] += tasks
          case .settled(_, let settlements): settled += settlements
          case .exhausted(let batch, _): exhausted.append(batch)
          case .ignored: break
          }
        }
      }
    }

    mutating func take(_ batch: UUIDv7) -> [[ItemUse]] { made.removeValue(forKey: batch) ?? [] }
  }

  private static let p = ids[0]
  private static let q = ids[1]
  private static let a = ids[2]
  private static let b = ids[3]
  private static let c = ids[4]

  @Test("a task takes one item from each pool atomically")
  func joins() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)), .poolAdded(Self.q, Pool(.once)))
    bench.feed(.batchAdded(Self.a, pools: [Self.p, Self.q]), .credit(Self.a, 10), .itemsAdded(Self.p, 3))
    #expect(bench.take(Self.a).isEmpty && bench.machine[Self.p]?.free == 3)
    #expect(bench.machine.emptyPools(of: Self.a) == [Self.q])
    bench.feed(.itemsAdded(Self.q, 2))
    let tasks = bench.take(Self.a)
    #expect(tasks.map { $0.map(\.item) } == [[0, 0], [1, 1]])
    #expect(bench.machine[Self.p]?.free == 1 && bench.machine[Self.p]?.leased == 2)
  }

  @Test("no more tasks are created than the batch has capacity for")
  func capacity() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)), .itemsAdded(Self.p, 100), .batchAdded(Self.a, pools: [Self.p]))
    #expect(bench.take(Self.a).isEmpty)
    bench.feed(.credit(Self.a, 7))
    #expect(bench.take(Self.a).count == 7)
    bench.feed(.itemsAdded(Self.p, 5))
    #expect(bench.take(Self.a).isEmpty)
  }

  @Test("batches share items round-robin, even if the items arrive one by one")
  func turns() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)))
    for batch in [Self.a, Self.b, Self.c] { bench.feed(.batchAdded(batch, pools: [Self.p]), .credit(batch, 100)) }
    for _ in 0..<7 { bench.feed(.itemsAdded(Self.p, 1)) }
    #expect([Self.a, Self.b, Self.c].map { bench.made[$0]?.count } == [3, 2, 2])
    bench.feed(.itemsAdded(Self.p, 30))
    let shares = [Self.a, Self.b, Self.c].map { bench.made[$0]?.count ?? 0 }
    #expect(shares.sorted() == [12, 12, 13])
  }

  @Test("a returned item is reused before fresh ones with a higher use count, and is discarded after three failures")
  func returns() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)), .itemsAdded(Self.p, 2), .batchAdded(Self.a, pools: [Self.p]))
    for round in 1...3 {
      bench.feed(.credit(Self.a, 1))
      let tasks = bench.take(Self.a)
      #expect(tasks == [[ItemUse(item: 0, use: UInt16(round), failures: UInt8(round - 1))]])
      bench.feed(.tasksCommitted(Self.a, first: round, tasks), .ended(Self.a, [(round, .failed)]))
    }
    #expect(bench.machine[Self.p]?.failed == 1 && bench.machine[Self.p]?.returned == 2)
    #expect(bench.settled.map(\.use.use) == [1, 2, 3])
    bench.feed(.credit(Self.a, 5))
    #expect(bench.take(Self.a) == [[ItemUse(item: 1, use: 1)]])
  }

  @Test("an item whose task was never sent can be returned any number of times")
  func unsent() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)), .itemsAdded(Self.p, 1), .batchAdded(Self.a, pools: [Self.p]))
    for round in 1...20 {
      bench.feed(.credit(Self.a, 1))
      let tasks = bench.take(Self.a)
      #expect(tasks.first?.first?.use == UInt16(round))
      bench.feed(.tasksCommitted(Self.a, first: round, tasks), .ended(Self.a, [(round, .unsent)]))
    }
    #expect(bench.machine[Self.p]?.free == 1)
  }

  @Test("the items of tasks that could not be created go to other batches, with a higher use count")
  func unmade() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)), .itemsAdded(Self.p, 3))
    bench.feed(.batchAdded(Self.a, pools: [Self.p]), .credit(Self.a, 3))
    let tasks = bench.take(Self.a)
    bench.feed(
      .stopped(Self.a), .tasksRolledBack(Self.a, tasks), .batchAdded(Self.b, pools: [Self.p]), .credit(Self.b, 3))
    #expect(bench.take(Self.b) == (0..<3).map { [ItemUse(item: UInt32($0), use: 2)] })
  }

  @Test("a batch is exhausted when its pool is closed and no item is free or can be returned")
  func exhaustion() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.once)), .itemsAdded(Self.p, 2))
    for batch in [Self.a, Self.b] { bench.feed(.batchAdded(batch, pools: [Self.p])) }
    bench.feed(.credit(Self.a, 2), .poolClosed(Self.p))
    let tasks = bench.take(Self.a)
    bench.feed(.tasksCommitted(Self.a, first: 0, tasks), .ended(Self.a, [(0, .used)]))
    #expect(bench.exhausted.isEmpty, "the second may come back")
    bench.feed(.ended(Self.a, [(1, .failed)]))
    #expect(bench.exhausted.isEmpty && bench.machine[Self.p]?.free == 1)
    bench.feed(.credit(Self.b, 1))
    let again = bench.take(Self.b)
    bench.feed(.tasksCommitted(Self.b, first: 0, again), .ended(Self.b, [(0, .used)]))
    #expect(bench.exhausted == [Self.a, Self.b])
    var empty = Bench()
    empty.feed(.poolAdded(Self.p, Pool()), .batchAdded(Self.a, pools: [Self.p]), .poolClosed(Self.p))
    #expect(empty.exhausted == [Self.a])
  }

  @Test("a lent item has a bounded number of concurrent holders, and the least recently lent item goes first")
  func lent() {
    var bench = Bench()
    bench.feed(.poolAdded(Self.p, Pool(.lent(2))), .itemsAdded(Self.p, 2), .batchAdded(Self.a, pools: [Self.p]))
    bench.feed(.credit(Self.a, 10), .poolClosed(Self.p))
    let tasks = bench.take(Self.a)
    #expect(tasks.map { $0[0].item } == [0, 1, 0, 1])
    #expect(bench.machine[Self.p]?.free == 0 && bench.machine[Self.p]?.leased == 4)
    bench.feed(.tasksCommitted(Self.a, first: 0, tasks), .ended(Self.a, [(1, .used), (3, .failed)]))
    #expect(bench.take(Self.a).map { $0[0].item } == [1, 1])
    #expect(bench.exhausted.isEmpty && bench.settled.isEmpty)
  }

  @Test(
    "under random inputs, each item is in exactly one state and is used by one task at a time",
    arguments: 1...40 as ClosedRange<UInt64>)
  func random(seed: UInt64) {
    var world = World(seed: seed)
    for _ in 0..<400 { world.step() }
    world.finish()
  }

  /// Drives two pools and three batches with random inputs, and checks the invariants after each step.
  private struct World {
    var random: SplitMix64
    var bench = Bench()
    /// The index and items of each running task, by batch.
    var running: [UUIDv7: [(index: Int, items: [ItemUse])]] = [:]
    var next: [UUIDv7: Int] = [:]
    var used: Set<UInt32> = []
    var failures: [UInt32: Int] = [:]

    init(seed: UInt64) {
      random = SplitMix64(seed: seed)
      bench.feed(.poolAdded(p, Pool(.once)), .poolAdded(q, Pool(.lent(3))), .itemsAdded(q, 2))
      bench.feed(.batchAdded(a, pools: [p]), .batchAdded(b, pools: [p, q]), .batchAdded(c, pools: [q, p]))
    }

    mutating func step() {
      let batch = [a, b, c].randomElement(using: &random)!
      switch Int.random(in: 0..<5, using: &random) {
      case 0: bench.feed(.itemsAdded(p, Int.random(in: 1...5, using: &random)))
      case 1: bench.feed(.credit(batch, Int.random(in: 0...4, using: &random)))
      case 2: if !(running[batch] ?? []).isEmpty { end(batch) }
      default: make(batch)
      }
      check()
    }

    mutating func make(_ batch: UUIDv7) {
      let tasks = bench.take(batch)
      guard !tasks.isEmpty else { return }
      if Int.random(in: 0..<4, using: &random) == 0 { return bench.feed(.tasksRolledBack(batch, tasks)) }
      let first = next[batch, default: 0]
      next[batch] = first + tasks.count
      running[batch, default: []] += tasks.enumerated().map { (first + $0, $1) }
      bench.feed(.tasksCommitted(batch, first: first, tasks))
    }

    mutating func end(_ batch: UUIDv7) {
      let position = Int.random(in: 0..<running[batch]!.count, using: &random)
      let task = running[batch]!.remove(at: position)
      let end = [ItemOutcome.used, .failed, .unsent].randomElement(using: &random)!
      let item = task.items[batch == c ? 1 : 0].item
      if end == .used { #expect(used.insert(item).inserted, "item \(item) was used twice") }
      if end == .failed { failures[item, default: 0] += 1 }
      #expect(failures[item, default: 0] <= 3)
      bench.feed(.ended(batch, [(task.index, end)]))
    }

    func check() {
      let pool = bench.machine[p]!
      #expect(pool.count == pool.free + pool.leased + pool.used + pool.failed)
      let held = running.flatMap { batch, tasks in tasks.map { $0.items[batch == c ? 1 : 0].item } }
      #expect(Set(held).count == held.count && used.isDisjoint(with: held))
      let lent = bench.machine[q]!
      #expect(lent.leased <= 6)
    }

    mutating func finish() {
      bench.feed(.poolClosed(p))
      for _ in 0..<10_000 where bench.exhausted.count < 3 {
        for batch in [a, b, c] {
          bench.feed(.credit(batch, 10))
          make(batch)
          while !(running[batch] ?? []).isEmpty { end(batch) }
        }
        check()
      }
      let pool = bench.machine[p]!
      #expect(Set(bench.exhausted) == [a, b, c] && pool.used + pool.failed == pool.count)
      #expect(pool.used == used.count && bench.machine[q]!.leased == 0)
    }
  }
}
