import Clockwork
import Testing

@testable import Batch

/// How much the unfinished tasks of a batch and the pending items of a pool will still write.
@Suite struct ExpectedResultsTests {
  @Test("a task of any size is estimated to within 3%")
  func sizes() {
    for bytes in Array(0..<5_000) + stride(from: 5_000, to: 3 << 20, by: 997) {
      #expect(abs(ExpectedResults.Size(taskBytes: bytes).bytes - (bytes + 512)) * 32 <= bytes + 512)
    }
  }

  @Test("the total follows tasks that finish in any order, or are truncated", arguments: 1...10 as ClosedRange<UInt64>)
  func total(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var writer = LogWriter(LogID(BatchRecoveryTests.id, .tasks))
    var (expected, unfinished) = (ExpectedResults(), [Int: Int]())
    for _ in 0..<100 {
      let mark = writer.mark
      for _ in 0..<Int.random(in: 1...4, using: &random) {
        let payload = [UInt8](
          repeating: 0, count: Int.random(in: 0...1 << Int.random(in: 0...14, using: &random), using: &random))
        unfinished[writer.total] = payload.count + 512
        writer.appendNumbered { JournalRecord.item(number: 0, bytes: payload[...]).write(into: &$0) }
      }
      if let chunk = writer.takeChunk() { expected.update(with: chunk) }
      if Int.random(in: 0..<5, using: &random) == 0 {
        _ = writer.truncate(to: mark)
        expected.truncate(to: mark.total)
        unfinished = unfinished.filter { $0.key < mark.total }
      }
      let finished = unfinished.keys.sorted().shuffled(using: &random).prefix(2)
      expected.update(with: LogChunk(log: writer.log, bytes: [], indexes: finished.map(UInt32.init)))
      for index in finished { unfinished[index] = nil }
      // A record's frame adds up to 4% to the smallest estimate.
      let exact = unfinished.values.reduce(0, +)
      #expect(abs(expected.bytes - exact) * 14 <= exact)
    }
  }

  @Test("a recovered batch expects results of its unfinished tasks only")
  func recovery() {
    func expectedBytes(results: [Int]) -> Int {
      let logs = BatchRecoveryTests.logs(total: 4, results: results)
      return BatchRecoveryTests.recover(logs.tasks.flatMap(\.self), logs.results.flatMap(\.self)).expectedResults.bytes
    }
    #expect((4 * 512...4 * 600).contains(expectedBytes(results: [])))
    #expect((512...600).contains(expectedBytes(results: [3, 0, 2])))
    #expect(expectedBytes(results: [3, 0, 2, 1]) == 0)
  }

  @Test("an item is pending until its task is durable, and again when it is returned")
  func pendingItems() {
    let (pool, batch) = (PoolMachineTests.ids[0], PoolMachineTests.ids[1])
    var machine = PoolMachine()
    func pending(after input: PoolMachine.Input) -> Int? {
      var effects: [PoolMachine.Effect] = []
      machine.handle(input, into: &effects)
      return machine.popChangedPool().flatMap { machine[$0]?.pending }
    }
    let takes = (0..<3).map { [ItemUse(item: $0, use: 1)] }
    #expect(pending(after: .poolAdded(pool, Pool(.once))) == 0)
    #expect(pending(after: .itemsAdded(pool, 5)) == 5)
    #expect(pending(after: .batchAdded(batch, pools: [pool])) == nil)
    #expect(pending(after: .room(batch, 3)) == nil)
    #expect(pending(after: .made(batch, first: 0, Array(takes[..<2]))) == 3)
    #expect(pending(after: .unmade(batch, [takes[2]])) == 3)
    #expect(pending(after: .ended(batch, [(0, .used), (1, .failed)])) == 4)
  }
}
