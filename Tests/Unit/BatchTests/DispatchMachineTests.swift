import Clockwork
import Messages
import Testing

@testable import Batch

@Suite struct DispatchMachineTests {
  private static let connectionReset = ShardEvent.ended(.broken(reason: "reset", isRefused: false))

  @Test("non-repeatable tasks are sent once the intent to send them is durable, and other tasks at once")
  func intents() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    #expect(driver.batch(of: 2) == ["read 0 1 for a"])
    #expect(driver.read() == ["post 0 1"])
    #expect(driver.batch(of: 2, repeatable: false) == ["read 0 1 for a"])
    #expect(driver.read() == ["intend 0 1"])
    #expect(driver.take(.intentRecorded(driver.shards[1].id)) == ["post 0 1"])
    #expect(driver.take(.intentRecorded(driver.shards[1].id)) == [])
    #expect(driver.succeed(0..<2) == ["ended 0 1", "done"])
    #expect(driver.receive(.ended(.complete)) == ["acknowledge"])
  }

  @Test("tasks that do not fit in a request go in another one, and tasks that the journal lost fail")
  func partly() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    _ = driver.batch(of: 5)
    #expect(driver.read(2, lost: [1]) == ["post 0 2", "ended 1", "read 3 4 for a"])
    #expect(driver.ends[1] == .error)
    #expect(driver.read(0) == [])
    #expect(driver.pass(.seconds(1)) == ["read 3 4 for a"])
  }

  @Test("an unsent task moves to another node when its node is gone, even if it is non-repeatable")
  func goneBeforeSent() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    _ = driver.batch(of: 1, repeatable: false)
    #expect(driver.read() == ["intend 0"])
    #expect(driver.take(.nodeGone("a")) == ["break off", "take back 0"])
    #expect(driver.take(.intentRecorded(driver.shards[0].id)) == [])
    #expect(driver.node("b") == ["read 0 for b"])
  }

  @Test("a non-repeatable task is not sent after its deadline, but the other tasks of its shard are")
  func overdueBeforeSent() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    var table = TaskTable()
    table.append(TaskTraits(NodeConstraint(type: "echo"), deadline: 1_000), repeatable: false)
    table.append(type: "echo", repeatable: false)
    let id = driver.id()
    _ = driver.take(.batchAdded(id, table))
    #expect(driver.read() == ["intend 0 1"])
    #expect(driver.pass(.seconds(1)) == [])
    #expect(driver.take(.intentRecorded(driver.shards[0].id)) == ["leave out 0", "take back 0", "post 1", "ended 0"])
    #expect(driver.ends[0] == .cancelled)
  }

  @Test("a task that its node returns unstarted is sent again, and the journal records the return")
  func handedBack() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    _ = driver.batch(of: 2, repeatable: false)
    _ = driver.read()
    _ = driver.take(.intentRecorded(driver.shards[0].id))
    let error = AttemptError(
      code: .rejected, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: false, hasBegun: false)
    let end = AttemptResult(index: 1, outcome: .error(error))
    #expect(driver.receive(.results([end])) == ["take back 1"])
    // A repeated result refers to the earlier dispatch, and is ignored.
    #expect(driver.receive(.results([end])) == [])
    #expect(driver.pass(.seconds(1)) == ["read 1 for a"])
  }

  @Test("a broken stream resumes after the last received result, and its node gets no new tasks meanwhile")
  func takenUp() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    _ = driver.batch(of: 6)
    _ = driver.read()
    #expect(driver.receive(.accepted(after: nil)) == [] && driver.succeed(0..<2) == ["ended 0 1"])
    #expect(driver.receive(Self.connectionReset) == [])
    #expect(driver.batch(of: 1) == [])
    #expect(driver.pass(.milliseconds(100)) == ["attach after 2"])
    // The node has discarded results that it already sent, so it skips three instead of two.
    #expect(driver.receive(.accepted(after: 3)) == ["read 0 for a"])
    let other = driver.shards.removeLast()
    #expect(driver.succeed(3..<4) == ["ended 3"] && driver.receive(Self.connectionReset) == [])
    #expect(driver.pass(.milliseconds(100)) == ["attach after 4"])
    // The node claims to skip more results than the shard has tasks.
    #expect(driver.receive(.accepted(after: 7)).first == "break off")
    #expect(driver.machine.awaitsTasks(of: other.id))
  }

  @Test("a task is not blamed when several nodes in a row leave gracefully while running it")
  func rollingRestart() {
    var driver = DispatchDriver()
    _ = driver.batch(of: 1)
    for name in ["a", "b", "c", "d"] {
      #expect(driver.node(name).first == "read 0 for \(name)")
      _ = driver.read()
      _ = driver.take(.nodeLeft(NodeReport(name: name, capacity: 100, taskTypes: ["echo"])))
      _ = driver.receive(Self.connectionReset)
      #expect(driver.pass(.milliseconds(100)) == ["attach after 0"])
      #expect(driver.receive(.ended(.broken(reason: "", isRefused: true))) == ["\(name) is forgotten"])
    }
    _ = driver.node("e")
    _ = driver.read()
    #expect(driver.succeed(0..<1) == ["ended 0", "done"] && driver.ends[0] == .ok)
  }

  @Test("a 404 proves that a shard never arrived only if the node's records reach back to when it was sent")
  func neverGot() {
    for (knowledge, isUnsent) in [(Duration.seconds(20), true), (.seconds(3), false), (.seconds(1), false)] {
      var driver = DispatchDriver()
      _ = driver.node("a")
      _ = driver.batch(of: 1, repeatable: false)
      _ = driver.read()
      _ = driver.take(.intentRecorded(driver.shards[0].id))
      _ = driver.receive(Self.connectionReset)
      _ = driver.pass(.seconds(3))
      let effects = driver.receive(.ended(.refused(status: 404, reason: "", retryAfter: nil, historySpan: knowledge)))
      #expect(effects == (isUnsent ? ["take back 0"] : ["ended 0", "done"]), "\(knowledge)")
      #expect(driver.ends[0] == (isUnsent ? nil : .unknown))
    }
  }

  @Test("a cancellation that does not reach the node is retried, and finally the stream is closed")
  func cancelled() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    _ = driver.batch(of: 1)
    _ = driver.read()
    let batch = driver.shards[0].batch
    #expect(driver.take(.cancel(batch)) == ["cancel all"])
    for _ in 0..<DispatchLimits.maxCancelRetries {
      #expect(driver.take(.cancelCompleted(driver.cancellation, isAccepted: false)) == [])
      #expect(driver.pass(DispatchLimits.cancelRetryDelay) == ["cancel all"])
    }
    #expect(
      driver.take(.cancelCompleted(driver.cancellation, isAccepted: false)) == ["break off", "ended 0", "done"])
    #expect(driver.ends[0] == .cancelled)
  }

  @Test("a shard carries its first deadline, and cancelling an overdue task is retried until the node is reached")
  func deadlineOnTheNode() {
    var driver = DispatchDriver()
    var table = TaskTable()
    _ = driver.node("a", capacity: 3)
    for deadline: UInt32 in [0, 900_000, 5_000, 4_000] {
      table.append(TaskTraits(NodeConstraint(type: "echo"), deadline: deadline), repeatable: true)
    }
    driver.take(.batchAdded(driver.id(), table))
    _ = driver.pass(.seconds(1))
    #expect(driver.read() == ["post 0 1 2"] && driver.beginWithin == .seconds(4))
    #expect(driver.pass(.seconds(4)).last == "cancel 1")
    for _ in 0..<2 * DispatchLimits.maxCancelRetries {
      driver.take(.cancelCompleted(driver.cancellation, isAccepted: false))
      #expect(driver.pass(DispatchLimits.cancelRetryDelay) == ["cancel 1"])
    }
  }

  // MARK: Takeover from an earlier coordinator

  private typealias Logs = BatchRecoveryTests

  /// Restores a batch of three tasks. The second is non-repeatable and was sent to node `b`.
  ///
  /// - Returns: the ID of the shard that was sent to `b`.
  private static func restored(_ driver: inout DispatchDriver) -> UUIDv7 {
    let shard = UUIDv7("0197a000-0000-7000-8000-000000000011")!
    let logs = Logs.logs(total: 3, results: [], also: [.sent(shard: shard, node: "b", indexes: [1])])
    let recovery = Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
    driver.take(.restored(RestoredBatch(id: Logs.id, recovery: recovery, acceptedAt: driver.now, losses: [])))
    return shard
  }

  private static func retained(_ id: UUIDv7, epoch: Int = 1, _ indexes: [Int]) -> RetainedShard {
    RetainedShard(id: id, batch: Logs.id, epoch: epoch, indexes: indexes, finishedCount: 0, isAttached: false)
  }

  @Test("a deposed machine neither sends nor cancels, and gives no task a result")
  func deposed() {
    var driver = DispatchDriver()
    _ = driver.node("a")
    _ = driver.batch(of: 2, repeatable: false)
    #expect(driver.read() == ["intend 0 1"])
    #expect(driver.take(.deposed) == [])
    #expect(
      driver.take(.intentRecorded(driver.shards[0].id)) == [] && driver.take(.cancel(driver.shards[0].batch)) == [])
    #expect(driver.batch(of: 1) == [] && driver.take(.nodeGone("a")) == [] && driver.pass(.seconds(600)) == [])
  }

  @Test("after a restart, no task is sent until the expected nodes have reported which shards they hold")
  func takeover() {
    var driver = DispatchDriver()
    let shard = Self.restored(&driver)
    driver.machine.expectedNodes = ["a", "b"]
    #expect(driver.take(.joined) == [])
    #expect(driver.node("a") == ["ask a"])
    #expect(driver.take(.shardsListed(by: "a", inquiry: driver.inquiry, [])) == [])
    #expect(driver.node("b") == ["ask b"])
    // The shard has a later epoch than this process could know about.
    let effects = driver.take(.shardsListed(by: "b", inquiry: driver.inquiry, [Self.retained(shard, epoch: 9, [1])]))
    #expect(effects.first == "attach after 0")
    #expect(Set(driver.shards.flatMap(\.entries).map(\.index)) == [0, 2])
  }

  @Test("a response from a node's earlier process is ignored")
  func earlierLife() {
    var driver = DispatchDriver()
    _ = Self.restored(&driver)
    driver.machine.expectedNodes = ["b"]
    _ = driver.take(.joined)
    #expect(driver.node("b") == ["ask b"])
    let first = driver.inquiry
    _ = driver.take(.nodeGone("b"))
    #expect(driver.node("b") == ["ask b"])
    #expect(driver.take(.shardsListed(by: "b", inquiry: first, [])) == [])
    #expect(driver.take(.shardsListed(by: "b", inquiry: driver.inquiry, [])).contains("read 0 2 for b"))
    #expect(driver.ends[1] == .unknown)
  }

  @Test("a shard that this process sent is never treated as a predecessor's, whatever its epoch")
  func ownShard() {
    var driver = DispatchDriver()
    _ = Self.restored(&driver)
    driver.machine.expectedNodes = ["a", "b"]
    _ = driver.take(.joined)
    _ = driver.take(.releaseRestoredBatches)
    #expect(driver.node("a") == ["ask a", "read 0 2 for a"])
    let own = driver.id()
    _ = driver.take(.read(driver.shards[0].id, ShardReadResult(wireID: own, count: 2)))
    let stray = UUIDv7("0197a000-0000-7000-8000-000000000019")!
    let effects = driver.take(
      .shardsListed(
        by: "a", inquiry: driver.inquiry, [Self.retained(own, epoch: 8, [0, 2]), Self.retained(stray, epoch: 2, [0])]))
    #expect(effects == ["forget 9"])
  }

  @Test("when no node appears, non-repeatable tasks that were sent end unknown, and the others wait")
  func noNodes() {
    var driver = DispatchDriver()
    _ = Self.restored(&driver)
    driver.machine.expectedNodes = nil
    _ = driver.take(.joined)
    #expect(driver.pass(.seconds(3_660)) == [] && driver.pass(.seconds(30)) == ["break off", "ended 1"])
    #expect(driver.node("a") == ["read 0 2 for a"])
  }

  @Test("tasks that an absent node may hold wait for it, and are cancelled there if the batch was cancelled meanwhile")
  func unseen() {
    for comes in [true, false] {
      var driver = DispatchDriver()
      _ = Self.restored(&driver)
      driver.machine.expectedNodes = ["a"]
      _ = driver.take(.joined)
      _ = driver.node("a")
      #expect(driver.take(.shardsListed(by: "a", inquiry: driver.inquiry, [])) == ["read 0 2 for a"])
      _ = driver.take(.cancel(Logs.id))
      #expect(driver.ends[0] == .cancelled && driver.ends[1] == nil)
      if comes {
        #expect(driver.node("b") == ["attach after 0", "cancel all", "ask b"])
      } else {
        #expect(driver.pass(DispatchLimits.rejoinTime) == ["break off", "ended 1", "done"])
        #expect(driver.ends[1] == .unknown)
      }
    }
  }
}
