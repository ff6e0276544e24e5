import Clockwork
import Messages
import Testing

@testable import Batch

/// Feeds a dispatch machine by hand in virtual time. What it asks for comes as short words.
private struct Desk {
  var machine = DispatchMachine(seed: 1)
  var now = Instant.zero + .seconds(10)
  /// Shards that were read last, and the latest number of each kind of question.
  var shards: [Shard] = []
  private(set) var cancellation = 0
  private(set) var inquiry = 0
  private(set) var ends: [Int: TaskState] = [:]
  private(set) var beginWithin: Duration?
  private(set) var wakeAt: Instant?
  private var generator = SplitMix64(seed: 7)

  mutating func id() -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: now.nanoseconds / 1_000_000), using: &generator) }

  @discardableResult
  mutating func take(_ input: DispatchMachine.Input) -> [String] {
    if let wakeAt, wakeAt <= now { self.wakeAt = nil }
    var effects: [DispatchMachine.Effect] = []
    machine.handle(input, at: now, into: &effects)
    return effects.compactMap { word(for: $0) }
  }

  private mutating func word(for effect: DispatchMachine.Effect) -> String? {
    switch effect {
    case .ended(let ends):
      for end in ends { self.ends[end.index] = end.status }
      return "ended \(ends.map { "\($0.index)" }.joined(separator: " "))"
    case .read(let shard):
      shards.append(shard)
      return "read \(shard.entries.map { "\($0.index)" }.joined(separator: " ")) for \(shard.node)"
    case .intend(_, _, let indexes): return "intend \(indexes.map { "\($0)" }.joined(separator: " "))"
    case .takeBack(_, let indexes): return "take back \(indexes.map { "\($0)" }.joined(separator: " "))"
    case .leaveOut(_, let indexes): return "leave out \(indexes.map { "\($0)" }.joined(separator: " "))"
    case .post(let shard, _, let time):
      beginWithin = time
      return "post \(shard.entries.map { "\($0.index)" }.joined(separator: " "))"
    case .attach(_, _, let count): return "attach after \(count)"
    case .breakOff: return "break off"
    case .cancel(let number, _, _, let wish):
      cancellation = number
      return "\(wish.handsBack ? "fetch" : "cancel") \(wish.indexes.map { "\($0.count)" } ?? "all")"
    case .acknowledge: return "acknowledge"
    case .forget(let wireID, _): return "forget \(wireID.text.suffix(1))"
    case .ask(let node, let inquiry):
      self.inquiry = inquiry
      return "ask \(node)"
    case .exceed(let epoch): return "exceed \(epoch)"
    case .nodeForgotten(let name): return "\(name) is forgotten"
    case .wake(let time):
      wakeAt = time
      return nil
    case .stopped: return "stopped"
    case .batchEnded: return "done"
    case .attemptFailed, .nodeLost, .paused, .tell: return nil
    }
  }

  mutating func node(_ name: String, capacity: Int = 100) -> [String] {
    take(.node(NodeReport(name: name, capacity: capacity, taskTypes: ["echo"])))
  }

  mutating func batch(of count: Int, repeatable: Bool = true) -> [String] {
    var table = TaskTable()
    for _ in 0..<count { table.append(type: "echo", repeatable: repeatable) }
    return take(.batchAdded(id(), table))
  }

  /// The latest shard's tasks have been read.
  mutating func read(_ count: Int? = nil, lost: [Int] = []) -> [String] {
    guard let shard = shards.last else { return [] }
    return take(.read(shard.id, ShardReading(wireID: id(), lost: lost, count: count ?? shard.entries.count)))
  }

  mutating func hear(_ news: ShardNews) -> [String] { shards.last.map { take(.heard($0.id, news)) } ?? [] }

  mutating func tell(_ indexes: Range<Int>) -> [String] {
    hear(.results(indexes.map { AttemptEnd(index: $0, outcome: .ok([]), durationMilliseconds: 1) }))
  }

  /// Lets time pass, with all that it brings.
  mutating func pass(_ duration: Duration) -> [String] {
    let end = now + duration
    var words: [String] = []
    while let wakeAt, wakeAt <= end {
      now = max(now, wakeAt)
      words += take(.wake)
    }
    now = end
    return words
  }
}

@Suite struct DispatchMachineTests {
  private static let cut = ShardNews.over(.broken(why: "reset", isRefused: false))

  @Test("what must not run twice goes out once it is durable that it does; anything else at once")
  func intents() {
    var desk = Desk()
    _ = desk.node("a")
    #expect(desk.batch(of: 2) == ["read 0 1 for a"])
    #expect(desk.read() == ["post 0 1"])
    #expect(desk.batch(of: 2, repeatable: false) == ["read 0 1 for a"])
    #expect(desk.read() == ["intend 0 1"])
    #expect(desk.take(.intended(desk.shards[1].id)) == ["post 0 1"])
    #expect(desk.take(.intended(desk.shards[1].id)) == [])
    #expect(desk.tell(0..<2) == ["ended 0 1", "done"])
    #expect(desk.hear(.over(.whole)) == ["acknowledge"])
  }

  @Test("what a request has no room for goes with another one, and what the journal lost ends")
  func partly() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 5)
    #expect(desk.read(2, lost: [1]) == ["post 0 2", "ended 1", "read 3 4 for a"])
    #expect(desk.ends[1] == .error)
    #expect(desk.read(0) == [])
    #expect(desk.pass(.seconds(1)) == ["read 3 4 for a"])
  }

  @Test("a task whose node is gone before it was sent goes elsewhere, though it must not repeat")
  func goneBeforeSent() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 1, repeatable: false)
    #expect(desk.read() == ["intend 0"])
    #expect(desk.take(.nodeGone("a")) == ["break off", "take back 0"])
    #expect(desk.take(.intended(desk.shards[0].id)) == [])
    #expect(desk.node("b") == ["read 0 for b"])
  }

  @Test("what must not run twice is not sent behind its deadline, and what would have gone with it goes on")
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
    #expect(desk.take(.intended(desk.shards[0].id)) == ["leave out 0", "take back 0", "post 1", "ended 0"])
    #expect(desk.ends[0] == .cancelled)
  }

  @Test("a task that its node hands back goes out again, and the journal knows that it had gone nowhere")
  func handedBack() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 2, repeatable: false)
    _ = desk.read()
    _ = desk.take(.intended(desk.shards[0].id))
    let error = AttemptError(
      code: .rejected, json: Array("{}".utf8)[...], isRetryable: true, mayHaveActed: false, hasBegun: false)
    let end = AttemptEnd(index: 1, outcome: .error(error))
    #expect(desk.hear(.results([end])) == ["take back 1"])
    // Its second word speaks of an earlier journey.
    #expect(desk.hear(.results([end])) == [])
    #expect(desk.pass(.seconds(1)) == ["read 1 for a"])
  }

  @Test("an exchange that breaks is taken up behind what was heard, and its node gets nothing new meanwhile")
  func takenUp() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 6)
    _ = desk.read()
    #expect(desk.hear(.taken(after: nil)) == [] && desk.tell(0..<2) == ["ended 0 1"])
    #expect(desk.hear(Self.cut) == [])
    #expect(desk.batch(of: 1) == [])
    #expect(desk.pass(.milliseconds(100)) == ["attach after 2"])
    // The node has let go of what it told before.
    #expect(desk.hear(.taken(after: 3)) == ["read 0 for a"])
    let other = desk.shards.removeLast()
    #expect(desk.tell(3..<4) == ["ended 3"] && desk.hear(Self.cut) == [])
    #expect(desk.pass(.milliseconds(100)) == ["attach after 4"])
    // More than there can be, or less than was told.
    #expect(desk.hear(.taken(after: 7)).first == "break off")
    #expect(desk.machine.awaitsTasks(of: other.id))
  }

  @Test("nodes that leave under a task, one after the other, are not held against it")
  func rollingRestart() {
    var desk = Desk()
    _ = desk.batch(of: 1)
    for name in ["a", "b", "c", "d"] {
      #expect(desk.node(name).first == "read 0 for \(name)")
      _ = desk.read()
      _ = desk.take(.nodeLeft(NodeReport(name: name, capacity: 100, taskTypes: ["echo"])))
      _ = desk.hear(Self.cut)
      #expect(desk.pass(.milliseconds(100)) == ["attach after 0"])
      #expect(desk.hear(.over(.broken(why: "", isRefused: true))) == ["\(name) is forgotten"])
    }
    _ = desk.node("e")
    _ = desk.read()
    #expect(desk.tell(0..<1) == ["ended 0", "done"] && desk.ends[0] == .ok)
  }

  @Test("a node that does not know a shard never got it, if it knows all that it took since the shard was sent")
  func neverGot() {
    for (knowledge, isUnsent) in [(Duration.seconds(20), true), (.seconds(3), false), (.seconds(1), false)] {
      var desk = Desk()
      _ = desk.node("a")
      _ = desk.batch(of: 1, repeatable: false)
      _ = desk.read()
      _ = desk.take(.intended(desk.shards[0].id))
      _ = desk.hear(Self.cut)
      _ = desk.pass(.seconds(3))
      let words = desk.hear(.over(.refused(status: 404, why: "", retryAfter: nil, knowledge: knowledge)))
      #expect(words == (isUnsent ? ["take back 0"] : ["ended 0", "done"]), "\(knowledge)")
      #expect(desk.ends[0] == (isUnsent ? nil : .unknown))
    }
  }

  @Test("a node that cannot be told to cancel is asked again, and in the end nobody listens to it")
  func cancelled() {
    var desk = Desk()
    _ = desk.node("a")
    _ = desk.batch(of: 1)
    _ = desk.read()
    let batch = desk.shards[0].batch
    #expect(desk.take(.cancel(batch)) == ["cancel all"])
    for _ in 0..<DispatchLimits.cancelRetries {
      #expect(desk.take(.cancelAnswered(desk.cancellation, isTaken: false)) == [])
      #expect(desk.pass(DispatchLimits.cancelRetry) == ["cancel all"])
    }
    #expect(
      desk.take(.cancelAnswered(desk.cancellation, isTaken: false)) == ["break off", "ended 0", "done"])
    #expect(desk.ends[0] == .cancelled)
  }

  @Test("a node hears of a shard's first deadline with its tasks, and of its end for as long as it cannot be reached")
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
    for _ in 0..<2 * DispatchLimits.cancelRetries {
      desk.take(.cancelAnswered(desk.cancellation, isTaken: false))
      #expect(desk.pass(DispatchLimits.cancelRetry) == ["cancel 1"])
    }
  }

  // MARK: After an earlier coordinator

  private typealias Logs = BatchRecoveryTests

  /// A batch of three tasks, of which the second must not repeat and went to `b`.
  private static func restored(_ desk: inout Desk) -> UUIDv7 {
    let shard = UUIDv7("0197a000-0000-7000-8000-000000000011")!
    let logs = Logs.logs(total: 3, results: [], also: [.sent(shard: shard, node: "b", indexes: [1])])
    let recovery = Logs.recover(logs.tasks.flatMap { $0 }, logs.results.flatMap { $0 })
    desk.take(.restored(RestoredBatch(id: Logs.id, recovery: recovery, acceptedAt: desk.now, losses: [])))
    return shard
  }

  private static func kept(_ id: UUIDv7, epoch: Int = 1, _ indexes: [Int]) -> KeptShard {
    KeptShard(id: id, batch: Logs.id, epoch: epoch, indexes: indexes, ended: 0, isAttached: false)
  }

  @Test("nothing is sent before the nodes that are there have said what they hold")
  func takeover() {
    var desk = Desk()
    let shard = Self.restored(&desk)
    desk.machine.expectedNodes = ["a", "b"]
    #expect(desk.take(.joined) == [])
    #expect(desk.node("a") == ["ask a"])
    #expect(desk.take(.kept(by: "a", inquiry: desk.inquiry, [])) == [])
    #expect(desk.node("b") == ["ask b"])
    // Under a later epoch than this process could know of.
    let words = desk.take(.kept(by: "b", inquiry: desk.inquiry, [Self.kept(shard, epoch: 9, [1])]))
    #expect(words.prefix(2) == ["exceed 9", "attach after 0"])
    #expect(Set(desk.shards.flatMap(\.entries).map(\.index)) == [0, 2])
  }

  @Test("an answer of a node's life before this one says nothing of this one")
  func earlierLife() {
    var desk = Desk()
    _ = Self.restored(&desk)
    desk.machine.expectedNodes = ["b"]
    _ = desk.take(.joined)
    #expect(desk.node("b") == ["ask b"])
    let first = desk.inquiry
    _ = desk.take(.nodeGone("b"))
    #expect(desk.node("b") == ["ask b"])
    #expect(desk.take(.kept(by: "b", inquiry: first, [])) == [])
    #expect(desk.take(.kept(by: "b", inquiry: desk.inquiry, [])).contains("read 0 2 for b"))
    #expect(desk.ends[1] == .unknown)
  }

  @Test("a shard that this process has sent itself is none from before, whatever its epoch")
  func ownShard() {
    var desk = Desk()
    _ = Self.restored(&desk)
    desk.machine.expectedNodes = ["a", "b"]
    _ = desk.take(.joined)
    _ = desk.take(.giveOut)
    #expect(desk.node("a") == ["ask a", "read 0 2 for a"])
    let own = desk.id()
    _ = desk.take(.read(desk.shards[0].id, ShardReading(wireID: own, count: 2)))
    let stray = UUIDv7("0197a000-0000-7000-8000-000000000019")!
    let words = desk.take(
      .kept(by: "a", inquiry: desk.inquiry, [Self.kept(own, epoch: 8, [0, 2]), Self.kept(stray, epoch: 2, [0])]))
    #expect(words == ["exceed 2", "forget 9"])
  }

  @Test("when no node is seen for a minute, what may have acted is given up, and the rest waits for one")
  func nobody() {
    var desk = Desk()
    _ = Self.restored(&desk)
    desk.machine.expectedNodes = nil
    _ = desk.take(.joined)
    #expect(desk.pass(.seconds(61)) == ["ended 1"])
    #expect(desk.node("a") == ["read 0 2 for a"])
  }

  @Test("what a node may hold that has not been seen waits for it; a batch that was cancelled meanwhile ends there")
  func unseen() {
    for comes in [true, false] {
      var desk = Desk()
      _ = Self.restored(&desk)
      desk.machine.expectedNodes = ["a"]
      _ = desk.take(.joined)
      _ = desk.node("a")
      #expect(desk.take(.kept(by: "a", inquiry: desk.inquiry, [])) == ["read 0 2 for a"])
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
