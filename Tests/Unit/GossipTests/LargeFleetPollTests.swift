import Clockwork
import HTTP
import Loop
import Messages
import Swim
import Testing

@testable import Gossip

@Suite(.timeLimit(.minutes(1))) struct LargeFleetPollTests {
  /// A `LoadPoller` in follow mode whose nodes exist only as alive messages. `n0` is busy, and `n1` has just been sent
  /// tasks.
  private final class Fleet {
    static let size = LoadPoller.maxIdlePollsPerRound + 44

    let membership: Membership
    private(set) var board: LoadPoller!
    private var polls: [(name: String, then: (LoadPoller.PollResult) -> Void)] = []

    init(_ membership: Membership) {
      self.membership = membership
      let meta = MemberMeta(role: .node, http: Authority(host: "127.0.0.1", port: 55568)).bytes
      let address = Swim.Address(membership.address)
      let claims = (0..<Self.size).map {
        Message.alive(Alive(incarnation: 1, node: "n\($0)", address: address, meta: meta, versions: .memberlistDefault))
      }
      membership.feed(.datagram(claims, from: address))
      board = LoadPoller(membership: membership, mode: .continuous) { [unowned self] name, _, _, then in
        polls.append((name, then))
      }
      board.hasTasks = { $0 == "n1" }
    }

    /// Responds to all pending polls and returns the names of the polled nodes.
    func respond() -> Set<String> {
      var names: Set<String> = []
      while let (name, then) = polls.popLast() {
        names.insert(name)
        then(.load(MemberLoad(capacity: 10, running: name == "n0" ? 1 : 0)))
      }
      return names
    }

    func round() -> Set<String> {
      board.beginRound()
      return respond()
    }
  }

  private func withFleet(_ body: @escaping @Sendable (Fleet) -> Void) async throws {
    let coordinator = try await Party.start("c", role: .coordinator)
    await coordinator.on { membership in
      let fleet = Fleet(membership)
      body(fleet)
      fleet.board.close()
    }
    await coordinator.kill()
  }

  @Test("busy nodes are polled in every round, and idle ones in rotation")
  func turns() async throws {
    try await withFleet { fleet in
      #expect(fleet.respond().count == Fleet.size)
      let first = fleet.round()
      let second = fleet.round()
      for round in [first, second] {
        #expect(round.count == LoadPoller.maxIdlePollsPerRound + 2 && round.isSuperset(of: ["n0", "n1"]))
      }
      #expect(first.union(second).count == Fleet.size)
    }
  }

  @Test("an idle node that becomes suspect is polled immediately, and in every round after its refutation")
  func accused() async throws {
    try await withFleet { fleet in
      _ = fleet.respond()
      let address = Swim.Address(fleet.membership.address)
      fleet.membership.feed(.datagram([.suspect(SuspectOrDead(incarnation: 1, node: "n7", from: "n8"))], from: address))
      #expect(fleet.respond() == ["n7"])
      let meta = fleet.membership.member(named: "n7")?.meta.bytes ?? []
      let refutation = Alive(incarnation: 2, node: "n7", address: address, meta: meta, versions: .memberlistDefault)
      fleet.membership.feed(.datagram([.alive(refutation)], from: address))
      #expect(fleet.membership.member(named: "n7")?.isAlive == true)
      for _ in 0..<8 { #expect(fleet.round().contains("n7")) }
    }
  }

  @Test("the member list does not wait for the polls of a large fleet")
  func refresh() async throws {
    try await withFleet { fleet in
      var isDone = false
      fleet.board.refresh { isDone = true }
      #expect(isDone)
    }
  }
}
