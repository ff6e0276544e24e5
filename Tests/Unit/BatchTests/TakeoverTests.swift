import Clockwork
import Testing

@testable import Batch

/// Tests how a restarted coordinator adopts the shards that nodes still hold.
@Suite struct TakeoverTests {
  private typealias Logs = BatchRecoveryTests
  /// Shard IDs in the order of their creation, which is also their sort order.
  private static let shards = (1...3).map { UUIDv7("0197a000-0000-7000-8000-00000000001\($0)")! }

  /// Recovers a batch of six tasks, of which the odd ones are non-repeatable. The journal records that `indexes` were
  /// sent in the second shard.
  private static func recovery(sent indexes: [UInt32]) -> BatchRecovery {
    let logs = Logs.logs(total: 6, results: [], also: [.sent(shard: shards[1], node: "b", indexes: indexes)])
    return Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
  }

  private static func kept(_ shard: Int, on node: String, _ indexes: [UInt32]) -> AdoptedShard {
    AdoptedShard(wireID: shards[shard], node: node, indexes: indexes)
  }

  @Test("a non-repeatable task is adopted in the shard that the journal names, not in an earlier shard")
  func laterShard() {
    let (table, ends) = Self.recovery(sent: [1]).takeOver(
      Logs.id, heldShards: [Self.kept(0, on: "a", [1, 2]), Self.kept(1, on: "b", [1])], hasReported: { _ in true })
    #expect(table.adopted == [Self.kept(1, on: "b", [1]), Self.kept(0, on: "a", [2])])
    #expect(ends.isEmpty)
  }

  @Test("a task found only in an earlier shard waits for the node of its latest shard, or ends as unknown")
  func earlierShard() {
    let kept = [Self.kept(0, on: "a", [1, 2])]
    let waiting = Self.recovery(sent: [1, 3]).takeOver(Logs.id, heldShards: kept, hasReported: { $0 == "a" })
    #expect(waiting.table.adopted == [Self.kept(0, on: "a", [2]), Self.kept(1, on: "b", [1, 3])])
    #expect(waiting.ends.isEmpty)
    let forgotten = Self.recovery(sent: [1, 3]).takeOver(Logs.id, heldShards: kept, hasReported: { _ in true })
    #expect(forgotten.table.adopted == [Self.kept(0, on: "a", [2])])
    #expect(forgotten.ends.map(\.index) == [1, 3] && forgotten.ends.allSatisfy { $0.status == .unknown })
  }

  @Test("a shard whose failure is journaled is not adopted, but a retry or the original of a hedged copy is")
  func journaledFailure() {
    func table(counted: UInt16) -> TaskTable {
      let note = #"{"attempt":1,"node":"a","started_ms":0,"ended_ms":0,"error":{"code":"timeout"},"shard":"#
      let detail = Array("\(note)\"\(Self.shards[1].text)\"}".utf8)[...]
      let logs = Logs.logs(total: 6, results: [], also: [.attempt(index: 4, attempts: counted, detail: detail)])
      return Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
        .takeOver(Logs.id, heldShards: (0...2).map { Self.kept($0, on: "a", [4]) }, hasReported: { _ in true }).table
    }
    #expect(table(counted: 1).adopted.map(\.wireID) == [Self.shards[2]])
    #expect(table(counted: 0).adopted.map(\.wireID) == [Self.shards[2], Self.shards[0]])
    #expect(table(counted: 1).slots[4].forbidsHedging)
  }

  @Test("shards that contain the same task are adopted newest first")
  func order() {
    let kept = [0, 2, 1].map { Self.kept($0, on: "a", [4]) }
    let (table, _) = Self.recovery(sent: []).takeOver(Logs.id, heldShards: kept, hasReported: { _ in true })
    #expect(table.adopted.map(\.wireID) == Self.shards.reversed())
  }
}
