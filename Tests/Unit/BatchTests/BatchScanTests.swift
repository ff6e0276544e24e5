import Clockwork
import Testing

@testable import Batch

@Suite struct BatchScanTests {
  private static let shard = BatchRecoveryTests.shard

  /// An open batch that got 4 tasks, then 4, and then 2 that were never acknowledged.
  private static let tasks: [[UInt8]] = {
    let all = BatchRecoveryTests.logs(total: 10, results: []).tasks
    let accepted = [4, 8].map { BatchRecoveryTests.logs(total: $0, results: []).tasks.suffix(1) }
    return [all[..<6] + accepted[0], all[6..<10] + accepted[1], all[10..<12]].map { Array($0.joined()) }
  }()

  /// The result log in two parts. The first part covers only the first 4 tasks.
  private static let results: [[UInt8]] = {
    let all = BatchRecoveryTests.logs(
      total: 8, results: [2, 0, 6], also: [.sent(shard: shard, node: "n", indexes: [5])])
    let sent = BatchRecoveryTests.bytes(.sent(shard: shard, node: "n", indexes: [1, 3]))
    return [all.results[..<3].joined() + sent, Array(all.results[3...].joined())]
  }()

  @Test("logs that are read while they grow yield the same batch, wherever the reads are split", arguments: 0..<50)
  func growing(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var scan = BatchScan(noteLimit: 10)
    func pieces(_ bytes: [UInt8]) -> [[UInt8]] {
      let middle = Int.random(in: 0...bytes.count, using: &random)
      return [Array(bytes[..<middle]), Array(bytes[middle...])]
    }
    for (tasks, results) in zip(Self.tasks, Self.results + [[]]) {
      for piece in pieces(tasks) { scan.feedTasks(piece) }
      for piece in pieces(results) { scan.feedResults(piece) }
    }
    #expect(scan.isExact)
    let ends = (scan.endTasks(), scan.endResults())
    #expect(ends == (Self.tasks[..<2].joined().count, Self.results.joined().count))
    #expect(scan.recovery.seqs == [2, 0, 1, 0, 0, 0, 3, 0] && scan.recovery.sent.keys.sorted() == [1, 3, 5])
    #expect(scan.recovery.table.counts.total == 8 && scan.recovery.table.counts.ended == 3)
    #expect(scan.recovery.corruptionReports.isEmpty)
  }

  @Test("a record that is read before its task makes the scan inexact, because a sent POST would be forgotten")
  func early() {
    var scan = BatchScan(noteLimit: 10)
    scan.feedTasks(Self.tasks[0])
    scan.feedResults(BatchRecoveryTests.bytes(.sent(shard: Self.shard, node: "n", indexes: [5])))
    #expect(!scan.isExact)
  }
}
