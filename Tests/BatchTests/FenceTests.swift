import Clockwork
import Messages
import Testing

@testable import Batch

private let batch = UUIDv7("0197a000-0000-7000-8000-000000000001")!

private func term(_ token: UInt64, after previous: JournalTerm? = nil, at milliseconds: Int64 = 1_000) -> JournalTerm {
  JournalTerm(identity: "c", after: previous, now: Timestamp(milliseconds: milliseconds), token: token)
}

/// Feeds a fence by hand in virtual time. Its journal has 100 bytes of one batch's results.
private struct Bench {
  var fence: Fence
  var now = Instant.zero
  var stored: JournalTerm?
  private var requests: [String: Int] = [:]

  init(_ term: JournalTerm, nodes: [String] = ["a"]) {
    fence = Fence(term: term, durableBytes: [batch: 100], at: now)
    fence.expectedNodes = nodes
  }

  @discardableResult
  mutating func take(_ input: Fence.Input, after pause: Duration = .zero) -> [String] {
    now = now + pause
    var effects: [Fence.Effect] = []
    fence.handle(input, at: now, into: &effects)
    return effects.compactMap { word(for: $0) }
  }

  private mutating func word(for effect: Fence.Effect) -> String? {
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
    case .changed, .wake: return nil
    }
  }

  mutating func see(_ node: String) -> [String] { take(.nodeSeen(node, keepsClaims: true)) }

  mutating func respond(_ node: String, epoch: Int = 1_000, token: UInt64?, bytes: Int = 100, isActive: Bool = false)
    -> [String]
  {
    var record = ClaimRecord()
    (record.holder, record.durableBytes) = (ClaimHolder(epoch: epoch, token: token), [batch: bytes])
    record.isActive = isActive
    return take(.inspected(node, request: requests[node] ?? 0, record))
  }

  mutating func grant(_ node: String, _ isGranted: Bool = true) -> [String] {
    take(.claimed(node, request: requests[node] ?? 0, isGranted: isGranted))
  }

  /// The second term of a journal, which has claimed node `a`.
  static func active() -> Bench {
    var bench = Bench(term(2, after: term(1)))
    _ = bench.see("a") + bench.respond("a", token: 1) + bench.grant("a")
    return bench
  }
}

@Suite struct FenceTests {
  private let second = term(2, after: term(1))

  @Test("an epoch exceeds the stored one whatever the clock says, and a term survives a round trip")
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

  @Test("a crash loop that outlasts the history does not make the data look stale")
  func crashLoop() {
    var bench = Bench((2...100).reduce(term(1)) { term($1, after: $0) })
    #expect(bench.see("a") + bench.respond("a", token: 1) == ["probe a", "claim a at 1099"])
  }

  @Test("imported data looks for its original at every election, until it has been active")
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

  @Test("a restored backup without nodes sends no webhook")
  func restoredAlone() {
    var own = second
    own.isRestored = true
    var bench = Bench(own, nodes: [])
    #expect(bench.take(.wake) == ["doubt restored"])
    bench.take(.doubted, after: .seconds(600))
    #expect(!bench.fence.sendsWebhooks)
  }

  @Test(
    "with stale data, no node is claimed until work is wanted and both the pause and the term are durable",
    arguments: [(UInt64(1), 101), (9, 0)], [false, true])
  func stale(evidence: (token: UInt64, bytes: Int), isElected: Bool) {
    var own = second
    own.isElected = isElected
    var bench = Bench(own)
    #expect(bench.see("a") == [isElected ? "inspect a" : "probe a"])
    #expect(bench.respond("a", token: evidence.token, bytes: evidence.bytes) == ["doubt stale"])
    #expect(bench.take(.wake, after: .seconds(600)) == [] && bench.fence.standing == .stale(node: "a"))
    #expect(!bench.fence.sendsWebhooks && bench.take(.workWanted).count == 1)
    #expect(bench.respond("a", epoch: 5_000, token: evidence.token, bytes: evidence.bytes) == ["store 5001"])
    #expect(bench.take(.stored(isDurable: true)) == [] && bench.take(.doubted) == ["claim a at 5001"])
    // The operator has decided, so a node that was away does not raise the question again.
    var next = Bench(term(3, after: bench.stored))
    #expect(next.see("a") + next.respond("a", epoch: 5_000, token: 9) == ["probe a", "claim a at 5002"])
  }

  @Test("a twin is left alone, also when work is wanted and while it restarts")
  func twin() {
    var bench = Bench(second)
    _ = bench.see("a") + bench.take(.workWanted)
    #expect(bench.respond("a", token: 1, isActive: true) == ["doubt twin"])
    #expect(bench.take(.doubted) + bench.take(.workWanted) == [] && bench.fence.standing == .twin(node: "a"))
    #expect(bench.take(.wake, after: .seconds(1)) + bench.respond("a", token: 1) == ["probe a"])
    #expect(bench.fence.standing == .stale(node: "a"))
    #expect(bench.take(.workWanted) + bench.respond("a", epoch: 2_000, token: 7, isActive: true) == ["probe a"])
    #expect(bench.fence.standing == .twin(node: "a"))
  }

  @Test("progress between the inspection and the claim pauses the batches")
  func race() {
    var bench = Bench(second)
    _ = bench.see("a") + bench.respond("a", token: 1)
    #expect(bench.grant("a", false) + bench.take(.wake, after: .seconds(1)) == ["inspect a"])
    #expect(bench.respond("a", token: 1, bytes: 150) == ["doubt stale"] && bench.take(.doubted) == ["claim a at 1001"])
  }

  @Test("a successor deposes for good and is never outbid", arguments: [UInt64?.some(3), nil])
  func deposed(token: UInt64?) {
    var bench = Bench.active()
    bench.take(.nodeGone("a"))
    #expect(bench.take(.refused(by: "a", ClaimHolder(epoch: 2_000, token: token))) == [])
    #expect(bench.fence.standing == .deposed(node: "a") && !bench.fence.sendsWebhooks)
    #expect(bench.see("b") + bench.take(.workWanted) == [])
  }

  @Test("a node that returns with a successor's claim deposes too")
  func returningNode() {
    var bench = Bench.active()
    #expect(bench.see("b") + bench.respond("b", epoch: 2_000, token: 3) == ["inspect b"])
    #expect(bench.fence.standing == .deposed(node: "b"))
  }

  @Test("an epoch from before the clock was set back is exceeded, through the store")
  func clockSetBack() {
    var bench = Bench(term(1))
    #expect(bench.see("a") + bench.respond("a", epoch: 7_000, token: nil) == ["probe a", "store 7001"])
    #expect(bench.take(.stored(isDurable: false)) == [] && bench.take(.wake, after: .seconds(1)) == ["store 7001"])
    #expect(bench.take(.stored(isDurable: true)) == ["claim a at 7001"])
    #expect(bench.take(.nodeSeen("released", keepsClaims: false)) == ["admit released"])
    #expect(bench.take(.refused(by: "released", ClaimHolder(epoch: 8_000, token: nil))) == ["store 8001"])
    #expect(bench.fence.sender.epoch == 7_001 && bench.fence.standing == .active)
  }

  @Test("restored data pauses its batches without any node, and forgets that it is restored only then")
  func restored() {
    var own = second
    own.isRestored = true
    var bench = Bench(own, nodes: [])
    #expect(bench.take(.wake) == ["doubt restored"] && bench.take(.doubted) == ["store 1001"])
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
