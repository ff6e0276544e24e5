import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

@Suite("A restarted coordinator waits for the extension of tasks on a silent node") struct InheritedShardTests {
  private typealias Logs = BatchRecoveryTests
  private static let wireID = UUIDv7("0197a000-0000-7000-8000-000000000011")!
  private static let silence = ShardEvent.ended(.broken(reason: "silence", isRefused: false))

  /// Returns a driver that has taken over a batch whose non-repeatable tasks 1 and 3 were sent to the node `b`.
  ///
  /// - Parameter isSeen: whether `b` lists the shard before it falls silent.
  private func restarted(isSeen: Bool = false) throws -> (DispatchDriver, ShardID) {
    var driver = DispatchDriver()
    let logs = Logs.logs(total: 4, results: [0, 2], also: [.sent(shard: Self.wireID, node: "b", indexes: [1, 3])])
    let recovery = Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
    driver.take(.restored(RestoredBatch(id: Logs.id, recovery: recovery, acceptedAt: driver.now, losses: [])))
    driver.machine.expectedNodes = isSeen ? ["b"] : []
    driver.take(.joined)
    if isSeen {
      _ = driver.node("b")
      let listed = RetainedShard(
        id: Self.wireID, batch: Logs.id, epoch: 1, indexes: [1, 3], finishedCount: 0, isAttached: false)
      driver.take(.shardsListed(by: "b", inquiry: driver.inquiry, [listed]))
      driver.take(.nodeUnreachable("b"))
    }
    return (driver, try #require(driver.machine.transfers.keys.first))
  }

  @Test("the wait is the timeout, at most an hour, after --grace", arguments: [nil, 5, 86_400], [false, true])
  func length(timeout: Int?, isSeen: Bool) throws {
    var (driver, shard) = try restarted(isSeen: isSeen)
    if let timeout { driver.take(.timeoutRead(shard, .seconds(timeout))) }
    let wait = .seconds(60 + min(timeout ?? 3_600, 3_600)) + GraceLimits.stopMargin
    let expected = SilentNode(name: "b", tasks: 2, until: driver.now + wait, awaitsExtension: true)
    _ = driver.pass(.seconds(1))
    #expect(driver.machine.silentNode(of: Logs.id) == expected)
    _ = driver.pass(wait - .milliseconds(1_001))
    #expect(driver.ends.isEmpty && driver.machine.silentNode(of: Logs.id) == expected)
    _ = driver.pass(.milliseconds(1))
    #expect(driver.ends == [1: .unknown, 3: .unknown] && driver.machine.silentNode(of: Logs.id) == nil)
    #expect(driver.machine.scheduler.unresponsiveNodes.isEmpty && driver.node("b").first == "forget 1")
  }

  @Test("a timeout that is read after --grace still shortens the wait")
  func lateTimeout() throws {
    var (driver, shard) = try restarted()
    _ = driver.pass(.seconds(61))
    driver.take(.timeoutRead(shard, .seconds(5)))
    #expect(driver.pass(GraceLimits.stopMargin + .seconds(4)).last == "done")
  }

  @Test("a node that returns during the extension delivers its results")
  func returns() throws {
    var (driver, shard) = try restarted()
    _ = driver.pass(.seconds(1_800))
    #expect(driver.node("b") == ["attach after 0"])
    driver.take(.shardEvent(shard, .results([1, 3].map { AttemptResult(index: $0, outcome: .ok([])) })))
    #expect(driver.ends == [1: .ok, 3: .ok])
  }

  @Test("once the coordinator has read from the shard, a later outage has no extension")
  func reattached() throws {
    var (driver, shard) = try restarted()
    _ = driver.node("b") + driver.take(.shardEvent(shard, .alive)) + driver.take(.shardEvent(shard, Self.silence))
    #expect(driver.pass(.seconds(60) + GraceLimits.stopMargin).last == "done")
  }

  @Test("the wait ends when the node's process is known to be gone", arguments: [false, true])
  func exited(isSeen: Bool) throws {
    var (driver, _) = try restarted(isSeen: isSeen)
    #expect(driver.machine.nodesToProbe == ["b"] && driver.take(.nodeExited("a")) == [])
    #expect(driver.take(.nodeExited("b")).last == "done" && driver.ends == [1: .unknown, 3: .unknown])
    #expect(driver.machine.nodesToProbe.isEmpty)
  }

  @Test(
    "cancelling ends the wait of that task or batch, and the node cancels when it returns", arguments: [5, 61],
    [false, true])
  func cancelled(after seconds: Int, isSeen: Bool) throws {
    var (driver, _) = try restarted(isSeen: isSeen)
    _ = driver.pass(.seconds(seconds))
    driver.take(.cancelTasks(Logs.id, TaskCancellation([3], .always)))
    #expect(driver.ends == [3: .unknown] && driver.machine.silentNode(of: Logs.id, task: 1)?.tasks == 1)
    #expect(driver.take(.cancel(Logs.id)).last == "done" && driver.ends[1] == .unknown)
    #expect(driver.node("b").first == "forget 1")
  }

  @Test(
    "only a task's own timeout, or that of a plain request, is known",
    arguments: [
      (#"{"task":"transfer","timeout_s":5}"#, 5), (#"{"task":"transfer"}"#, nil), (#"{"task":"flow"}"#, nil),
      (#"{"task":"http","args":{"method":"POST"}}"#, 60), (#"{"task":"http","args":{"body_file":{}}}"#, nil),
    ])
  func knownTimeout(task: String, seconds: Int?) throws {
    #expect(KnownTimeout.of(try JSONValue.parse(task)) == seconds.map { .seconds($0) })
  }
}
