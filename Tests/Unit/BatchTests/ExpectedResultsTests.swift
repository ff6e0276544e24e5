import Clockwork
import Testing

@testable import Batch

/// Tests the estimate of how many bytes a batch's unfinished tasks and a pool's pending items will still write.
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
    var expected = ExpectedResults()
    var unfinished = [Int: Int]()
    var resultCount = 0
    for _ in 0..<100 {
      let mark = writer.mark
      for _ in 0..<Int.random(in: 1...4, using: &random) {
        let payload = [UInt8](
          repeating: 0, count: Int.random(in: 0...1 << Int.random(in: 0...14, using: &random), using: &random))
        let start = writer.mark
        writer.appendNumbered { JournalRecord.item(number: 0, bytes: payload[...]).write(into: &$0) }
        unfinished[start.total] = writer.mark.offset - start.offset
      }
      if let chunk = writer.takeChunk() { expected.update(with: chunk) }
      if Int.random(in: 0..<5, using: &random) == 0 {
        _ = writer.truncate(to: mark)
        expected.truncate(to: mark.total)
        unfinished = unfinished.filter { $0.key < mark.total }
      }
      let finished = unfinished.keys.sorted().shuffled(using: &random).prefix(2)
      expected.update(with: Self.results(of: finished, bytesEach: 20_000))
      resultCount += finished.count
      for index in finished { unfinished[index] = nil }
      let exact = unfinished.values.reduce(0, +) + unfinished.count * (resultCount < 100 ? 256 : 512)
      #expect(abs(expected.bytes - exact) * 16 <= exact)
    }
  }

  @Test(
    "from 100 results on, the estimate is their mean size, capped at 512 bytes more than the task size",
    arguments: [(99, 90, 1_024 - 256), (100, 90, 90), (100, 900, 900), (100, 50_000, 1_024)])
  func mean(results: Int, bytesEach: Int, estimate: Int) {
    var expected = ExpectedResults()
    for _ in 0..<results + 10 { expected.append(ExpectedResults.Size(taskBytes: 512)) }
    expected.update(with: Self.results(of: 0..<results, bytesEach: bytesEach))
    #expect(expected.bytes == 10 * estimate)
  }

  @Test("tasks that are larger than the finished ones add the difference to the mean")
  func largerTasks() {
    var expected = ExpectedResults()
    for bytes in repeatElement(512, count: 100) + [1_536] { expected.append(ExpectedResults.Size(taskBytes: bytes)) }
    expected.update(with: Self.results(of: 0..<100, bytesEach: 90))
    #expect(expected.bytes == 90 + 1_024)
  }

  private static func results(of tasks: some Collection<Int>, bytesEach: Int) -> LogChunk {
    let bytes = [UInt8](repeating: 0, count: tasks.count * bytesEach)
    return LogChunk(log: LogID(BatchRecoveryTests.id, .results), bytes: bytes, indexes: tasks.map(UInt32.init))
  }

  @Test("a recovered batch knows the mean of its results")
  func meanAfterRecovery() {
    let logs = BatchRecoveryTests.logs(total: 220, results: Array(0..<200))
    let results = logs.results.flatMap(\.self)
    let expected = BatchRecoveryTests.recover(logs.tasks.flatMap(\.self), results).expectedResults.bytes
    #expect(abs(expected - results.count / 10) * 20 <= expected)
  }

  @Test("a recovered batch expects results of its unfinished tasks only")
  func recovery() {
    func expectedBytes(results: [Int]) -> Int {
      let logs = BatchRecoveryTests.logs(total: 4, results: results)
      return BatchRecoveryTests.recover(logs.tasks.flatMap(\.self), logs.results.flatMap(\.self)).expectedResults.bytes
    }
    #expect((4 * 256...4 * 344).contains(expectedBytes(results: [])))
    #expect((256...344).contains(expectedBytes(results: [3, 0, 2])))
    #expect(expectedBytes(results: [3, 0, 2, 1]) == 0)
  }

  @Test("an item is pending until its task is durable, and again when it is returned")
  func pendingItems() {
    let pool = PoolMachineTests.ids[0]
    let batch = PoolMachineTests.ids[1]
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
    #expect(pending(after: .credit(batch, 3)) == nil)
    #expect(pending(after: .tasksCommitted(batch, first: 0, Array(takes[..<2]))) == 3)
    #expect(pending(after: .tasksRolledBack(batch, [takes[2]])) == 3)
    #expect(pending(after: .ended(batch, [(0, .used), (1, .failed)])) == 4)
  }
}
