import Clockwork
import Messages
import Testing

@testable import Batch

@Suite struct DispatchMachineTests {
  private static let cut = ShardEvent.ended(.broken(reason: "reset", isRefused: false))

  @Test("non-repeatable tasks are sent once the intent to send them is durable, and other tasks at once")
  func intents() {
    var desk = Desk()
    _ = desk.node("a")
    #expect(desk.batch(of: 2) == ["read 0 1 for a"])
    #expect(desk.read() == ["post 0 1"])
    #expect(desk.batch(of: 2, repeatable: false) == ["read 0 1 for a"])
    #expect(desk.read() == ["intend 0 1"])
    #expect(desk.take(.intentRecorded(desk.shards[1].id)) == ["post 0 1"])
    #expect(desk.take(.intentRecorded(desk.shards[1].id)) == [])
    #expect(desk.tell(0..<2) == ["ended 0 1", "done"])
    #expect(desk.hear(.ended(.complete)) == ["acknowledge"])
  }

  @Test("tasks that do not fit in a request go in another one, and tasks that the journal lost fail")
  func partly() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 5)
    #expect(desk.read(2, lost: [1]) == ["post 0 2", "ended 1", "read 3 4 for a"])
    #expect(desk.ends[1] == .error)
    #expect(desk.read(0) == [])
    #expect(desk.pass(.seconds(1)) == ["read 3 4 for a"])
  }

  @Test("an unsent task moves to another node when its node is gone, even if it is non-repeatable")
  func goneBeforeSent() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 1, repeatable: false)
    #expect(desk.read() == ["intend 0"])
    #expect(desk.take(.nodeGone("a")) == ["break off", "take back 0"])
    #expect(desk.take(.intentRecorded(desk.shards[0].id)) == [])
    #expect(desk.node("b") == ["read 0 for b"])
  }

  @Test("a non-repeatable task is not sent after its deadline, but the other tasks of its shard are")
  func overdueBeforeSent() {
    var desk = Desk()
    _ = desk.node("a")
    var table = TaskTable()
    table.append(TaskTraits(NodeConstraint(type: "echo"), deadline: 1_000), repeatable: false)
    table.append(type: "echo", repeatable: false)
    let id = desk.id()
    _ = desk.take(.batchAdded(id, table))
    #expect(desk.read() == ["intend 0 1"])
    #expect(desk.pass(.seconds(1)) == [])
    #expect(desk.take(.intentRecorded(desk.shards[0].id)) == ["leave out 0", "take back 0", "post 1", "ended 0"])
    #expect(desk.ends[0] == .cancelled)
  }

  @Test("a task that its node returns unstarted is sent again, and the journal records the return")
  func handedBack() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 2, repeatable: false)
    _ = desk.read()
    _ = desk.take(.intentRecorded(desk.shards[0].id))
    let error = AttemptError(
      code: .rejected, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: false, hasBegun: false)
    let end = AttemptResult(index: 1, outcome: .error(error))
    #expect(desk.hear(.results([end])) == ["take back 1"])
    // A repeated result refers to the earlier dispatch, and is ignored.
    #expect(desk.hear(.results([end])) == [])
    #expect(desk.pass(.seconds(1)) == ["read 1 for a"])
  }

  @Test("a broken stream resumes after the last received result, and its node gets no new tasks meanwhile")
  func takenUp() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 6)
    _ = desk.read()
    #expect(desk.hear(.accepted(after: nil)) == [] && desk.tell(0..<2) == ["ended 0 1"])
    #expect(desk.hear(Self.cut) == [])
    #expect(desk.batch(of: 1) == [])
    #expect(desk.pass(.milliseconds(100)) == ["attach after 2"])
    // The node has discarded results that it already sent, so it skips three instead of two.
    #expect(desk.hear(.accepted(after: 3)) == ["read 0 for a"])
    let other = desk.shards.removeLast()
    #expect(desk.tell(3..<4) == ["ended 3"] && desk.hear(Self.cut) == [])
    #expect(desk.pass(.milliseconds(100)) == ["attach after 4"])
    // The node claims to skip more results than the shard has tasks.
    #expect(desk.hear(.accepted(after: 7)).first == "break off")
    #expect(desk.machine.awaitsTasks(of: other.id))
  }

  @Test("a task is not blamed when several nodes in a row leave gracefully while running it")
  func rollingRestart() {
    var desk = Desk()
    _ = desk.batch(of: 1)
    for name in ["a", "b", "c", "d"] {
      #expect(desk.node(name).first == "read 0 for \(name)")
      _ = desk.read()
      _ = desk.take(.nodeLeft(NodeReport(name: name, capacity: 100, taskTypes: ["echo"])))
      _ = desk.hear(Self.cut)
      #expect(desk.pass(.milliseconds(100)) == ["attach after 0"])
      #expect(desk.hear(.ended(.broken(reason: "", isRefused: true))) == ["\(name) is forgotten"])
    }
    _ = desk.node("e")
    _ = desk.read()
    #expect(desk.tell(0..<1) == ["ended 0", "done"] && desk.ends[0] == .ok)
  }

  @Test("a 404 proves that a shard never arrived only if the node's records reach back to when it was sent")
  func neverGot() {
    for (knowledge, isUnsent) in [(Duration.seconds(20), true), (.seconds(3), false), (.seconds(1), false)] {
      var desk = Desk()
      _ = desk.node("a")
      _ = desk.batch(of: 1, repeatable: false)
      _ = desk.read()
      _ = desk.take(.intentRecorded(desk.shards[0].id))
      _ = desk.hear(Self.cut)
      _ = desk.pass(.seconds(3))
      let words = desk.hear(.ended(.refused(status: 404, reason: "", retryAfter: nil, historySpan: knowledge)))
      #expect(words == (isUnsent ? ["take back 0"] : ["ended 0", "done"]), "\(knowledge)")
      #expect(desk.ends[0] == (isUnsent ? nil : .unknown))
    }
  }

  @Test("a cancellation that does not reach the node is retried, and finally the stream is closed")
  func cancelled() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 1)
    _ = desk.read()
    let batch = desk.shards[0].batch
    #expect(desk.take(.cancel(batch)) == ["cancel all"])
    for _ in 0..<DispatchLimits.maxCancelRetries {
      #expect(desk.take(.cancelCompleted(desk.cancellation, isAccepted: false)) == [])
      #expect(desk.pass(DispatchLimits.cancelRetryDelay) == ["cancel all"])
    }
    #expect(
      desk.take(.cancelCompleted(desk.cancellation, isAccepted: false)) == ["break off", "ended 0", "done"])
    #expect(desk.ends[0] == .cancelled)
  }

  @Test("a shard carries its first deadline, and cancelling an overdue task is retried until the node is reached")
  func deadlineOnTheNode() {
    var (desk, table) = (Desk(), TaskTable())
    _ = desk.node("a", capacity: 3)
    for deadline: UInt32 in [0, 900_000, 5_000, 4_000] {
      table.append(TaskTraits(NodeConstraint(type: "echo"), deadline: deadline), repeatable: true)
    }
    desk.take(.batchAdded(desk.id(), table))
    _ = desk.pass(.seconds(1))
    #expect(desk.read() == ["post 0 1 2"] && desk.beginWithin == .seconds(4))
    #expect(desk.pass(.seconds(4)).last == "cancel 1")
    for _ in 0..<2 * DispatchLimits.maxCancelRetries {
      desk.take(.cancelCompleted(desk.cancellation, isAccepted: false))
      #expect(desk.pass(DispatchLimits.cancelRetryDelay) == ["cancel 1"])
    }
  }

  // MARK: Takeover from an earlier coordinator

  private typealias Logs = BatchRecoveryTests

  /// Restores a batch of three tasks. The second is non-repeatable and was sent to node `b`.
  ///
  /// - Returns: the ID of the shard that was sent to `b`.
  private static func restored(_ desk: inout Desk) -> UUIDv7 {
    let shard = UUIDv7("0197a000-0000-7000-8000-000000000011")!
    let logs = Logs.logs(total: 3, results: [], also: [.sent(shard: shard, node: "b", indexes: [1])])
    let recovery = Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
    desk.take(.restored(RestoredBatch(id: Logs.id, recovery: recovery, acceptedAt: desk.now, losses: [])))
    return shard
  }

  private static func kept(_ id: UUIDv7, epoch: Int = 1, _ indexes: [Int]) -> RetainedShard {
    RetainedShard(id: id, batch: Logs.id, epoch: epoch, indexes: indexes, finishedCount: 0, isAttached: false)
  }

  @Test("a deposed machine neither sends nor cancels, and gives no task a result")
  func deposed() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 2, repeatable: false)
    #expect(desk.read() == ["intend 0 1"])
    #expect(desk.take(.deposed) == [])
    #expect(desk.take(.intentRecorded(desk.shards[0].id)) == [] && desk.take(.cancel(desk.shards[0].batch)) == [])
    #expect(desk.batch(of: 1) == [] && desk.take(.nodeGone("a")) == [] && desk.pass(.seconds(600)) == [])
  }

  @Test("after a restart, no task is sent until the expected nodes have reported which shards they hold")
  func takeover() {
    var desk = Desk()
    let shard = Self.restored(&desk)
    desk.machine.expectedNodes = ["a", "b"]
    #expect(desk.take(.joined) == [])
    #expect(desk.node("a") == ["ask a"])
    #expect(desk.take(.shardsListed(by: "a", inquiry: desk.inquiry, [])) == [])
    #expect(desk.node("b") == ["ask b"])
    // The shard has a later epoch than this process could know about.
    let words = desk.take(.shardsListed(by: "b", inquiry: desk.inquiry, [Self.kept(shard, epoch: 9, [1])]))
    #expect(words.first == "attach after 0")
    #expect(Set(desk.shards.flatMap(\.entries).map(\.index)) == [0, 2])
  }

  @Test("a response from a node's earlier process is ignored")
  func earlierLife() {
    var desk = Desk()
    _ = Self.restored(&desk)
    desk.machine.expectedNodes = ["b"]
    _ = desk.take(.joined)
    #expect(desk.node("b") == ["ask b"])
    let first = desk.inquiry
    _ = desk.take(.nodeGone("b"))
    #expect(desk.node("b") == ["ask b"])
    #expect(desk.take(.shardsListed(by: "b", inquiry: first, [])) == [])
    #expect(desk.take(.shardsListed(by: "b", inquiry: desk.inquiry, [])).contains("read 0 2 for b"))
    #expect(desk.ends[1] == .unknown)
  }

  @Test("a shard that this process sent is never treated as a predecessor's, whatever its epoch")
  func ownShard() {
    var desk = Desk()
    _ = Self.restored(&desk)
    desk.machine.expectedNodes = ["a", "b"]
    _ = desk.take(.joined)
    _ = desk.take(.releaseRestoredBatches)
    #expect(desk.node("a") == ["ask a", "read 0 2 for a"])
    let own = desk.id()
    _ = desk.take(.read(desk.shards[0].id, ShardReadResult(wireID: own, count: 2)))
    let stray = UUIDv7("0197a000-0000-7000-8000-000000000019")!
    let words = desk.take(
      .shardsListed(
        by: "a", inquiry: desk.inquiry, [Self.kept(own, epoch: 8, [0, 2]), Self.kept(stray, epoch: 2, [0])]))
    #expect(words == ["forget 9"])
  }

  @Test("when no node appears for a minute, non-repeatable tasks that were sent end unknown, and the others wait")
  func nobody() {
    var desk = Desk()
    _ = Self.restored(&desk)
    desk.machine.expectedNodes = nil
    _ = desk.take(.joined)
    #expect(desk.pass(.seconds(61)) == ["ended 1"])
    #expect(desk.node("a") == ["read 0 2 for a"])
  }

  @Test("tasks that an absent node may hold wait for it, and are cancelled there if the batch was cancelled meanwhile")
  func unseen() {
    for comes in [true, false] {
      var desk = Desk()
      _ = Self.restored(&desk)
      desk.machine.expectedNodes = ["a"]
      _ = desk.take(.joined)
      _ = desk.node("a")
      #expect(desk.take(.shardsListed(by: "a", inquiry: desk.inquiry, [])) == ["read 0 2 for a"])
      _ = desk.take(.cancel(Logs.id))
      #expect(desk.ends[0] == .cancelled && desk.ends[1] == nil)
      if comes {
        #expect(desk.node("b") == ["attach after 0", "cancel all", "ask b"])
      } else {
        #expect(desk.pass(.seconds(60)) == ["ended 1", "done"])
        #expect(desk.ends[1] == .unknown)
      }
    }
  }
}
