import Clockwork
import Loop
import Testing

@testable import Coordinator

@Suite struct StandbyPolicyTests {
  private let start = MonotonicClock.now

  private func at(_ seconds: Int) -> Instant { start + .seconds(seconds) }

  private func head(_ token: String?, isLeased: Bool) -> JournalHead {
    JournalHead(
      id: 1, identity: "j", token: token, seq: 0, isLeased: isLeased, address: nil, uptime: 0, keyID: nil,
      elections: [])
  }

  @Test("a standby claims an expired lease, but after an outage the owner has the first chance")
  func claim() {
    var policy = ClaimPolicy()
    #expect(!policy.mayClaim(head("owner", isLeased: true), as: "own", at: at(0)))
    #expect(policy.mayClaim(head("owner", isLeased: false), as: "own", at: at(0)))
    policy.recordOutage(at: at(10))
    #expect(!policy.mayClaim(head("owner", isLeased: false), as: "own", at: at(12)))
    #expect(policy.mayClaim(head("owner", isLeased: false), as: "own", at: at(14)))
    #expect(policy.mayClaim(head(nil, isLeased: false), as: "own", at: at(10)), "the owner has resigned")
    #expect(policy.mayClaim(head("own", isLeased: true), as: "own", at: at(10)), "its claim's response was lost")
  }

  @Test("only an owner that was seen renewing its lease in this database counts as fenced")
  func witness() {
    var policy = ClaimPolicy()
    var head = JournalHead(
      id: 1, identity: "j", token: "owner", seq: 5, isLeased: true, address: nil, uptime: 0, keyID: nil,
      elections: [.init(token: "owner", firstSeq: 1)])
    for _ in 0..<2 { policy.observe(head) }
    #expect(!policy.hasFencedPredecessor(head))
    head.expiry = "later"
    policy.observe(head)
    #expect(policy.hasFencedPredecessor(head))
    policy.forgetObservations()
    #expect(!policy.hasFencedPredecessor(head))
  }

  @Test("a coordinator steps down as isolated only if it reaches neither the database nor a node")
  func isolated() {
    var policy = StepDownPolicy()
    let alone = StepDownPolicy.Health(leaseEnd: at(0), reachesNode: false)
    #expect(policy.check(alone, hasPeer: false, at: at(5)) == nil)
    #expect(policy.check(alone, hasPeer: false, at: at(7)) == .isolated)
    #expect(policy.check(.init(leaseEnd: at(0)), hasPeer: true, at: at(600)) == nil)
    let obstructed = StepDownPolicy.Health(leaseEnd: at(0), isObstructed: true, reachesNode: false)
    #expect(policy.check(obstructed, hasPeer: true, at: at(600)) == nil)
  }

  @Test("a coordinator whose disk fails for 6 s yields to another one, at most once a minute")
  func disk() {
    var policy = StepDownPolicy()
    let stalled = StepDownPolicy.Health(leaseEnd: at(1_000), cacheStalledSince: at(0))
    #expect(policy.check(stalled, hasPeer: true, at: at(5)) == nil)
    #expect(policy.check(stalled, hasPeer: false, at: at(7)) == nil)
    let yields = (8..<180).filter { policy.check(stalled, hasPeer: true, at: at($0)) == .disk }
    #expect(yields.count == 3 && yields.first == 8)
    #expect(policy.check(.init(leaseEnd: at(1_000)), hasPeer: true, at: at(500)) == nil)
  }

  @Test("a coordinator without nodes yields only to a standby that keeps reaching one, at most once a minute")
  func noNode() {
    var policy = StepDownPolicy()
    var health = StepDownPolicy.Health(leaseEnd: at(1_000), reachesNode: false)
    #expect(policy.check(health, hasPeer: true, at: at(100)) == nil)
    health.offerAcceptedSince = at(100)
    #expect((100..<200).filter { policy.check(health, hasPeer: false, at: at($0)) == .noNode } == [103, 164])
    health.reachesNode = true
    #expect(policy.check(health, hasPeer: true, at: at(500)) == nil)
    var yielded = head(nil, isLeased: false)
    yielded.offer = .accepted
    #expect(
      [true, false].map { ClaimPolicy().mayClaim(yielded, as: "own", acceptsOffer: $0, at: at(0)) } == [true, false])
  }

  @Test("a failing commit gets a longer timeout and a backoff, but a renewal's timeout stays well within the lease")
  func retries() {
    var pacing = CommitPacing()
    let first = pacing.timeout(isRenewal: false)
    #expect(pacing.retryCause(in: ["any warning"]) != nil)
    pacing.recordFailure()
    #expect(!pacing.isFailing && pacing.retryDelay == .zero && pacing.retryCause(in: ["any warning"]) == nil)
    for _ in 0..<1_000 { pacing.recordFailure() }
    #expect(pacing.isFailing && pacing.retryDelay > .zero)
    #expect(pacing.timeout(isRenewal: false) == DatabaseLimits.maxTimeout)
    #expect(pacing.timeout(isRenewal: true) <= DatabaseLimits.lease / 2)
    #expect(pacing.retryCause(in: ["canceling wait for synchronous replication due to user request"]) != nil)
    pacing.beginCommit()
    #expect(!pacing.isFailing && pacing.timeout(isRenewal: false) == first)
  }

  @Test("commit groups shrink while commits are slow, and grow again when commits are fast")
  func groups() {
    var pacing = CommitPacing()
    for _ in 0..<10 { pacing.record(duration: .seconds(2)) }
    #expect(pacing.groupBytes == DatabaseLimits.minGroupBytes)
    for _ in 0..<100 { pacing.record(duration: .milliseconds(5)) }
    #expect(pacing.groupBytes == DatabaseLimits.groupBytes)
  }
}
