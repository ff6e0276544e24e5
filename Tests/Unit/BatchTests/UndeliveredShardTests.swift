import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

/// A non-repeatable task that an earlier coordinator journaled as sent runs only if its node proves that the shard
/// never arrived. The intent (the `sent` record) names the node process's shard history, and the proof is a 404 that
/// names the same history. A doubt records that another coordinator may have run the batch's tasks.
@Suite struct UndeliveredShardTests {
  private typealias Logs = BatchRecoveryTests
  private static let history: UInt64 = 7
  private static let intent = JournalRecord.sent(shard: Logs.shard, node: "b", indexes: [1], history: history)
  private static let later = UUIDv7("0197a000-0000-7000-8000-000000000003")!
  private static let resent = ["take back 1", "read 1 for b"]

  private static func report(history: UInt64) -> DispatchMachine.Input {
    var report = NodeReport(name: "b", capacity: 100, taskTypes: ["order"])
    report.shardHistory = history
    return .node(report)
  }

  private static func doubt(_ decision: BatchDoubt.Decision) -> BatchChange {
    var change = BatchChange()
    change.doubt = BatchDoubt(.stale, tasks: 2, growsAutomatically: false)
    change.doubt?.decision = decision
    return change
  }

  /// Restarts a coordinator with a batch in which only task 1 has no result, and has node `b` list its shards.
  private static func restart(
    _ records: [JournalRecord] = [intent], corrupting corrupt: Int? = nil, kept: [RetainedShard] = [],
    history: UInt64 = history
  ) -> DispatchDriver {
    var desk = DispatchDriver()
    var logs = Logs.logs(total: 2, results: [0], also: records)
    if let corrupt { logs.results[2 + corrupt][RecordFrame.headerBytes + 1] ^= 1 }
    let recovery = Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
    desk.take(.restored(RestoredBatch(id: Logs.id, recovery: recovery, acceptedAt: desk.now, losses: [])))
    desk.machine.expectedNodes = ["b"]
    desk.take(.joined)
    desk.take(report(history: history))
    desk.take(.shardsListed(by: "b", inquiry: desk.inquiry, kept))
    return desk
  }

  /// The node responds 404 to each request for a shard.
  private static func deny(_ desk: inout DispatchDriver, proof: UInt64?) -> [String] {
    let response = ShardRequestOutcome.refused(
      status: 404, reason: "", retryAfter: nil, historySpan: .seconds(3_600), neverAcceptedBy: proof)
    return Array(desk.machine.transfers.keys).flatMap { desk.take(.shardEvent($0, .ended(response))) }
      + desk.pass(.seconds(5))
  }

  @Test("with the proof, the task is sent once more as its first attempt, after a new intent")
  func proven() {
    var desk = Self.restart()
    #expect(desk.shards.isEmpty && desk.ends.isEmpty)
    #expect(Self.deny(&desk, proof: Self.history) == Self.resent)
    #expect(desk.read() == ["intend 1"] && desk.shards[0].entries.map(\.attempt) == [1])
    #expect(desk.machine.transfers[desk.shards[0].id]?.shard.history == Self.history)
  }

  @Test("the task ends as unknown without a proof from the same process", arguments: [nil, 8] as [UInt64?])
  func unproven(proof: UInt64?) {
    var desk = Self.restart()
    #expect(Self.deny(&desk, proof: proof) == ["ended 1", "done"] && desk.ends[1] == .unknown)
  }

  @Test("a task ends as unknown if its intent names no shard history, as with older releases")
  func released() {
    #expect(Self.restart([.sent(shard: Logs.shard, node: "b", indexes: [1])]).ends[1] == .unknown)
  }

  @Test("a node that has restarted since the intent is not asked for a proof, so no shard counts as lost on it")
  func restarted() {
    let desk = Self.restart([.sent(shard: Logs.shard, node: "b", indexes: [1], history: Self.history + 1)])
    #expect(desk.ends[1] == .unknown && desk.machine.transfers.isEmpty)
  }

  @Test("a task that is missing from a shard that the node holds is unknown")
  func listed() {
    let shard = RetainedShard(
      id: Logs.shard, batch: Logs.id, epoch: 1, indexes: [], finishedCount: 0, isAttached: false)
    #expect(Self.restart(kept: [shard]).ends[1] == .unknown)
  }

  @Test("a doubt that arises before the response voids the proof, even if the operator asks to resend")
  func doubtNow() {
    var desk = Self.restart()
    desk.take(.change(Logs.id, Self.doubt(.resend)))
    #expect(Self.deny(&desk, proof: Self.history) == ["ended 1", "done"] && desk.ends[1] == .unknown)
  }

  @Test("a journaled doubt voids the proof for earlier intents only")
  func doubtBefore() {
    let doubt = JournalRecord.changed(Self.doubt(.resend).bytes[...])
    #expect(Self.restart([Self.intent, doubt]).ends[1] == .unknown)
    var desk = Self.restart([doubt, Self.intent])
    #expect(Self.deny(&desk, proof: Self.history) == Self.resent)
  }

  @Test("a corrupt log voids the proof, because the lost record may be a later intent")
  func corruption() {
    let again = JournalRecord.sent(shard: Self.later, node: "a", indexes: [1], history: 9)
    #expect(Self.restart([Self.intent, again, .suspended(false)], corrupting: 1).ends[1] == .unknown)
  }

  @Test("after a second crash, only a proof for the latest intent counts")
  func secondCrash() {
    let again = JournalRecord.sent(shard: Self.later, node: "b", indexes: [1], history: 9)
    var desk = Self.restart([Self.intent, .returned(indexes: [1]), again], history: 9)
    #expect(desk.machine.transfers.values.map(\.wireID) == [Self.later])
    #expect(Self.deny(&desk, proof: Self.history) == ["ended 1", "done"] && desk.ends[1] == .unknown)
  }

  @Test("a shard is sent only to the node process that its intent names")
  func replacedNode() {
    var desk = Self.restart([])
    #expect(desk.read() == ["intend 1"])
    #expect(desk.take(Self.report(history: 8)).starts(with: ["break off", "take back 1"]))
    #expect(!desk.take(.intentRecorded(desk.shards[0].id)).contains("post 1"))
  }
}
