import Clockwork
import Testing

@testable import Swim

@Suite("tombstones of dead and left members", .timeLimit(.minutes(1)))
struct TombstonesTests {
  private func member(_ number: Int, _ state: MemberState = .dead) -> Member {
    Member(
      name: "n\(number)", address: Swim.Address(version4: UInt32(number), port: 1), incarnation: 1, state: state,
      since: .zero)
  }

  @Test("the oldest tombstone is evicted at the limit, and reinserting a member makes it the newest")
  func limit() {
    let limit = Swim.Limits.maxTombstones
    var departed = Tombstones()
    for number in 0..<limit { #expect(departed.insert(member(number)) == nil) }
    #expect(departed.insert(member(0)) == nil)
    // Removing n2 frees a slot, so the next insertion evicts nothing, and later evictions skip n2.
    _ = departed.remove("n2")
    #expect(departed.insert(member(limit)) == nil)
    #expect(departed.insert(member(limit + 1))?.name == "n1")
    #expect(departed.insert(member(limit + 2))?.name == "n3")
    // A linear search for each of these insertions would exceed the suite's time limit.
    for number in limit + 3..<10 * limit { #expect(departed.insert(member(number, .left)) != nil) }
    #expect(departed.count == limit && departed.deadCount == 0)
    #expect(departed.listed("n\(10 * limit - 1)") != nil && departed.listed("n\(9 * limit - 1)") == nil)
  }

  @Test("sampling favors the most recently dead members, and skips left and removed ones")
  func recent() {
    var generator = SplitMix64(seed: 1)
    var departed = Tombstones()
    #expect(departed.recentDead(using: &generator) == nil)
    for number in 0..<1000 { _ = departed.insert(member(number)) }
    for number in 1000..<1100 { _ = departed.insert(member(number, .left)) }
    _ = departed.remove("n999")
    let found = (0..<500).compactMap { _ in departed.recentDead(using: &generator)?.name }
    #expect(Set(found).isSubset(of: Set((743...998).map { "n\($0)" })))
    #expect(found.count { $0 == "n998" } > 50 && Set(found).count > 30)
  }
}
