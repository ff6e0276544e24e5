import Clockwork
import Messages
import Testing

@testable import Batch

private let batch = UUIDv7("0197a000-0000-7000-8000-000000000001")!

private func term(_ token: UInt64, after previous: JournalTerm? = nil, at milliseconds: Int64 = 1_000) -> JournalTerm {
  JournalTerm(identity: "c", after: previous, now: Timestamp(milliseconds: milliseconds), token: token)
}

/// Drives a `Fence` in virtual time, and returns its effects as short strings. The journal has 100 bytes of one batch's
/// results.
///
/// The fence inspects each node for evidence that the journal is stale, and then claims the node, which makes the node
/// reject earlier coordinators. A term is one run of a coordinator on a journal. Batches are in doubt (paused) when
/// their data may be stale.
private struct Bench {
  var fence: Fence
  var now = Instant.zero
  var stored: JournalTerm?
  var holdsTasks = false
  var unclaimed: [String] = []
  private var requests: [String: Int] = [:]

  init(_ term: JournalTerm, nodes: [String] = ["a"], inherited: DataDoubt = DataDoubt()) {
    fence = Fence(term: term, durableBytes: [batch: 100], inherited: inherited, at: now)
    fence.expectedNodes = nodes
  }

  @discardableResult
  mutating func take(_ input: Fence.Input, after pause: Duration = .zero) -> [String] {
    now = now + pause
    var effects: [Fence.Effect] = []
    fence.handle(input, at: now, into: &effects)
    return effects.compactMap { summary(for: $0) }
  }

  private mutating func summary(for effect: Fence.Effect) -> String? {
    switch effect {
    case .inspect(let node, let request, let probes):
      requests[node] = request
      return "\(probes ? "probe" : "inspect") \(node)"
    case .claim(let node, let request, let claim):
      requests[node] = request
      return "claim \(node) at \(claim.sender.epoch)"
    case .admit(let node): return "admit \(node)"
    case .doubt(let cause): return "doubt \(cause)"
    case .store(let term):
      stored = term
      return "store \(term.epoch)"
    case .skip(let node): return "skip \(node)"
    case .holdTasks: holdsTasks = true
    case .releaseTasks(let nodes):
      holdsTasks = false
      unclaimed = nodes
    case .changed, .wake: break
    }
    return nil
  }

  mutating func see(_ node: String, process: UInt64 = 1) -> [String] {
    take(.nodeSeen(node, process: process))
  }

  mutating func respond(_ node: String, epoch: Int = 1_000, token: UInt64?, bytes: Int = 100, isActive: Bool = false)
    -> [String]
  {
    var record = ClaimRecord()
    record.holder = token.map { ClaimHolder(epoch: epoch, token: $0) }
    record.durableBytes = [batch: bytes]
    record.isHolderAlive = isActive
    return take(.inspected(node, request: requests[node] ?? 0, record))
  }

  mutating func grant(_ node: String, _ isGranted: Bool = true) -> [String] {
    take(.claimed(node, request: requests[node] ?? 0, isGranted: isGranted))
  }

  /// A fence in the journal's second term that has claimed node `a`.
  static func active() -> Bench {
    var bench = Bench(term(2, after: term(1)))
    _ = bench.see("a") + bench.respond("a", token: 1) + bench.grant("a")
    return bench
  }
}

@Suite struct FenceTests {
  private let second = term(2, after: term(1))

  @Test("a new epoch exceeds the stored one regardless of the clock, and a term survives a round trip")
  func terms() {
    #expect(term(2, after: term(1), at: 5).epoch == 1_001 && term(2, after: term(1), at: 9_000).epoch == 9_000)
    var latest = term(1)
    for token in 2...100 { latest = term(.max - UInt64(token), after: latest) }
    #expect(latest.text.utf8.count < 4_096 && JournalTerm(text: latest.text) == latest)
    #expect(JournalTerm(text: "") == nil && JournalTerm(text: #"{"identity":"c","epoch":-1}"#) == nil)
  }

  @Test("a restart on intact data claims the nodes once all have been inspected")
  func restart() {
    var bench = Bench(second, nodes: ["a", "b"])
    #expect(bench.see("a") + bench.see("b") == ["probe a", "probe b"])
    #expect(bench.respond("a", token: 1) == [] && !bench.fence.sendsWebhooks)
    #expect(bench.respond("b", token: 1, bytes: 0) == ["claim a at 1001", "claim b at 1001"])
    #expect(bench.grant("a") == ["admit a"] && bench.fence.sendsWebhooks)
  }

  @Test("a node that does not respond delays the others by three seconds")
  func silentNode() {
    var bench = Bench(second, nodes: ["a", "b"])
    _ = bench.see("a") + bench.respond("a", token: 1)
    #expect(bench.take(.wake, after: .seconds(3)) == ["claim a at 1001"])
  }

  /// A fence that has claimed node `a` and has received nothing from node `b`.
  private func halfClaimed(_ term: JournalTerm) -> Bench {
    var bench = Bench(term, nodes: ["a", "b"])
    _ = bench.see("a") + bench.respond("a", token: 1) + bench.take(.wake, after: .seconds(3))
    #expect(bench.grant("a") == ["admit a"])
    return bench
  }

  @Test("no task is sent while a live node is unclaimed, and newer data on that node first pauses the batches")
  func lateNode() {
    var bench = halfClaimed(second)
    #expect(bench.take(.wake, after: .seconds(15)) == [] && bench.holdsTasks)
    #expect(bench.see("b") + bench.respond("b", token: 1, bytes: 150) == ["inspect b", "doubt stale"])
    #expect(bench.take(.doubtRecorded) == ["claim b at 1001"] && bench.holdsTasks)
    #expect(bench.grant("b") == ["admit b"] && !bench.holdsTasks && bench.unclaimed == [])
  }

  @Test("the wait for claims ends when the node is declared dead or after 20 s, and is skipped after an election")
  func deadNode() {
    var dead = halfClaimed(second)
    var silent = halfClaimed(second)
    var elected = second
    dead.fence.expectedNodes = ["a"]
    #expect(dead.take(.wake, after: .milliseconds(250)) == [] && !dead.holdsTasks && dead.unclaimed == [])
    #expect(silent.take(.wake, after: .seconds(20)) == [] && !silent.holdsTasks && silent.unclaimed == ["b"])
    elected.isElected = true
    #expect(!halfClaimed(elected).holdsTasks)
  }

  @Test("webhooks and pools stay in doubt across restarts, and only an explicit choice frees the pools")
  func dataDoubt() throws {
    let all = DataDoubt(lastBatch: batch, lastPool: batch)
    var own = second
    own.isRestored = true
    var first = Bench(own, inherited: all)
    _ = first.take(.wake) + first.take(.stored(isDurable: true)) + first.take(.doubtRecorded)
    var next = Bench(term(3, after: JournalTerm(text: try #require(first.stored).text)))
    #expect(next.take(.wake) == [] && next.fence.dataDoubt == all)
    next.take(.takeOver(reusesItems: false))
    #expect(next.stored?.doubt == DataDoubt(lastPool: batch))
    _ = next.take(.stored(isDurable: true)) + next.take(.takeOver(reusesItems: true))
    #expect(next.stored?.doubt == DataDoubt())
  }

  @Test("a node claimed by a trial copy is skipped, and is used again once it restarts", arguments: ["a", "b"])
  func trialNode(name: String) {
    var bench = Bench.active()
    bench.take(.nodeGone(name))
    _ = bench.see(name, process: 2)
    #expect(bench.respond(name, epoch: 2_000, token: 3) == ["skip \(name)"] && bench.fence.standing == .active)
    #expect(bench.take(.wake, after: .seconds(1)) + bench.respond(name, epoch: 2_000, token: 3) == ["inspect \(name)"])
    #expect(
      bench.see(name, process: 3) + bench.respond(name, epoch: 0, token: nil).suffix(1) == [
        "inspect \(name)", "claim \(name) at 1001",
      ])
  }

  @Test("a crash loop with more restarts than the term history holds does not make the data look stale")
  func crashLoop() {
    var bench = Bench((2...100).reduce(term(1)) { term($1, after: $0) })
    #expect(bench.see("a") + bench.respond("a", token: 1) == ["probe a", "claim a at 1099"])
  }

  @Test("a coordinator with imported data probes for the original at every election, until it has been active once")
  func imported() throws {
    func elected(_ token: UInt64, after previous: JournalTerm) throws -> JournalTerm {
      let stored = try #require(JournalTerm(text: previous.text))
      var next = term(token, after: stored)
      next.isElected = true
      return next
    }
    var source = term(1)
    source.isImported = true
    let first = try elected(2, after: source)
    var trial = Bench(first)
    #expect(trial.see("a") + trial.respond("a", token: 1, isActive: true) == ["probe a", "doubt twin"])
    var later = Bench(try elected(3, after: first))
    #expect(later.see("a") + later.respond("a", token: 1) == ["probe a", "store 1002"])
    var standby = Bench(try elected(4, after: try #require(later.stored)))
    #expect(standby.see("a") == ["inspect a"])
  }

  @Test("a coordinator on a possibly copied database probes for the live group at each election, despite lost commits")
  func copiedDatabase() throws {
    var first = second
    first.mayBeCopy = true
    var next = term(3, after: JournalTerm(text: first.text))
    next.isElected = true
    next.isRestored = true
    var trial = Bench(next)
    var alone = Bench(next)
    _ = trial.see("a") + trial.respond("a", token: 1, isActive: true)
    #expect(trial.fence.standing == .twin(node: "a"))
    #expect(alone.see("a").contains("probe a") && alone.respond("a", token: 1) == ["store 1002"])
    #expect(alone.fence.standing == .active && alone.stored?.mayBeCopy == false && !alone.holdsTasks)
  }

  @Test("a restored backup without nodes sends no webhook")
  func restoredAlone() {
    var own = second
    own.isRestored = true
    var bench = Bench(own, nodes: [])
    #expect(bench.take(.wake) == ["doubt restored"])
    bench.take(.doubtRecorded, after: .seconds(600))
    #expect(!bench.fence.sendsWebhooks)
  }

  @Test(
    "with stale data, no node is claimed until an operator takes over and both the pause and the term are durable",
    arguments: [(UInt64(1), 101), (9, 0)], [false, true])
  func stale(evidence: (token: UInt64, bytes: Int), isElected: Bool) {
    var own = second
    own.isElected = isElected
    var bench = Bench(own)
    #expect(bench.see("a") == [isElected ? "inspect a" : "probe a"])
    #expect(bench.respond("a", token: evidence.token, bytes: evidence.bytes) == ["doubt stale"])
    #expect(bench.take(.wake, after: .seconds(600)) == [] && bench.fence.standing == .stale(node: "a"))
    #expect(!bench.fence.sendsWebhooks && bench.take(.takeOver(reusesItems: false)).count == 1)
    #expect(bench.respond("a", epoch: 5_000, token: evidence.token, bytes: evidence.bytes) == ["store 5001"])
    #expect(bench.take(.stored(isDurable: true)) == [] && bench.take(.doubtRecorded) == ["claim a at 5001"])
    // The operator has decided, so a node that was absent does not mark the data as stale again.
    var next = Bench(term(3, after: bench.stored))
    #expect(next.see("a") + next.respond("a", epoch: 5_000, token: 9) == ["probe a", "claim a at 5002"])
  }

  @Test("a group that has noticed that its database lost commits keeps its nodes, with its batches in doubt")
  func lostCommits() {
    var own = second
    own.isElected = true
    own.isRestored = true
    var bench = Bench(own)
    _ = bench.take(.wake) + bench.see("a") + bench.respond("a", token: 1, bytes: 101)
    #expect(bench.fence.standing == .active)
  }

  @Test("a running coordinator with the same data (a twin) keeps its nodes, even on a takeover and while it restarts")
  func twin() {
    var bench = Bench(second)
    _ = bench.see("a") + bench.take(.takeOver(reusesItems: false))
    #expect(bench.respond("a", token: 1, isActive: true) == ["doubt twin"])
    #expect(
      bench.take(.doubtRecorded) + bench.take(.takeOver(reusesItems: false)) == []
        && bench.fence.standing == .twin(node: "a")
    )
    #expect(bench.take(.wake, after: .seconds(1)) + bench.respond("a", token: 1) == ["probe a"])
    #expect(bench.fence.standing == .stale(node: "a"))
    #expect(
      bench.take(.takeOver(reusesItems: false)) + bench.respond("a", epoch: 2_000, token: 7, isActive: true) == [
        "probe a"
      ])
    #expect(bench.fence.standing == .twin(node: "a"))
  }

  @Test("progress between the inspection and the claim pauses the batches")
  func race() {
    var bench = Bench(second)
    _ = bench.see("a") + bench.respond("a", token: 1)
    #expect(bench.grant("a", false) + bench.take(.wake, after: .seconds(1)) == ["inspect a"])
    #expect(
      bench.respond("a", token: 1, bytes: 150) == ["doubt stale"] && bench.take(.doubtRecorded) == ["claim a at 1001"])
  }

  @Test("a successor deposes the coordinator permanently", arguments: [true, false])
  func deposed(isRefused: Bool) {
    var bench = Bench.active()
    bench.take(.nodeGone("a"))
    #expect(
      bench.take(isRefused ? .refused(by: "a", ClaimHolder(epoch: 2_000, token: 3)) : .successorSeen(on: "a")) == [])
    #expect(bench.fence.standing == .deposed(node: "a") && !bench.fence.sendsWebhooks)
    #expect(bench.see("b") + bench.take(.takeOver(reusesItems: false)) == [])
  }

  @Test("a node that returns with a successor's claim also deposes the coordinator")
  func returningNode() {
    var bench = Bench.active()
    _ = bench.take(.nodeRestarted("a", process: 2)) + bench.take(.nodeGone("a"))
    #expect(bench.see("a", process: 2) + bench.respond("a", epoch: 2_000, token: 3) == ["inspect a"])
    #expect(bench.fence.standing == .deposed(node: "a"))
    var starting = halfClaimed(second)
    _ = starting.see("b") + starting.respond("b", epoch: 2_000, token: 3)
    #expect(starting.fence.standing == .deposed(node: "b") && starting.holdsTasks)
  }

  @Test("if a node has a higher epoch because the clock was set back, the coordinator stores a still higher one")
  func clockSetBack() {
    var bench = Bench(second)
    #expect(bench.see("a") + bench.respond("a", epoch: 7_000, token: 1) == ["probe a", "store 7001"])
    #expect(bench.take(.stored(isDurable: false)) == [] && bench.take(.wake, after: .seconds(1)) == ["store 7001"])
    #expect(bench.take(.stored(isDurable: true)) == ["claim a at 7001"])
    #expect(bench.fence.sender.epoch == 7_001 && bench.fence.standing == .active)
  }

  @Test("restored data pauses its batches even without nodes, and the restored flag is cleared only afterwards")
  func restored() {
    var own = second
    own.isRestored = true
    var bench = Bench(own, nodes: [])
    #expect(bench.take(.wake) == ["doubt restored"] && bench.take(.doubtRecorded) == ["store 1001"])
    #expect(bench.stored?.isRestored == false)
  }

  @Test("a term that could not be stored at the start is stored before the first claim")
  func unsaved() {
    var own = second
    own.isUnsaved = true
    var bench = Bench(own)
    #expect(bench.see("a") + bench.respond("a", token: 1) == ["probe a", "store 1001"])
    #expect(bench.take(.stored(isDurable: true)) == ["claim a at 1001"])
  }

  @Test("a journal in memory has no data that could be stale")
  func transient() {
    var bench = Bench(.transient(identity: "c", now: Timestamp(milliseconds: 1_000), token: 2))
    #expect(bench.see("a") + bench.respond("a", epoch: 7_000, token: 1, bytes: 500) == ["inspect a", "store 7001"])
    #expect(bench.take(.stored(isDurable: true)) == ["claim a at 7001"])
  }
}
