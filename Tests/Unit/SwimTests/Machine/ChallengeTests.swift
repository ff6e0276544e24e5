import Clockwork
import Swim
import Testing

@Suite("Challenging a suspect or dead member") struct ChallengeTests {
  /// Returns a challenger that lists n1 as suspect or dead, and n1 itself, which is unaware of that.
  private func pair(isDead: Bool) -> (challenger: Lab, accused: Lab) {
    var challenger = Lab(others: 2)
    let accusation = Lab.accusation("n1", by: "n2")
    challenger.deliver(isDead ? .dead(accusation) : .suspect(accusation))
    var accused = Lab(started: false)
    accused.swim = Swim(name: "n1", address: Lab.address(1), configuration: .lan, seed: 2)
    accused(.start)
    accused.deliver(
      .alive(Alive(incarnation: 1, node: "me", address: Lab.home, meta: [], versions: .memberlistDefault)))
    accused.deliver(.alive(Lab.alive(2)), .dead(Lab.accusation("n2", by: "n1")))
    return (challenger, accused)
  }

  @Test("the challenged member's refutation is piggybacked on its ack", arguments: [true, false])
  func datagram(isDead: Bool) {
    var (challenger, accused) = pair(isDead: isDead)
    let challenge = challenger(.challenge("n1", overStream: false))
    #expect(challenge.count == 1 && challenge.sent.map(\.to) == [Lab.address(1)])
    let response = accused(.datagram(challenge.messages, from: Lab.home))
    #expect(response.sent.map(\.to) == [Lab.home])
    challenger(.datagram(response.messages, from: Lab.address(1)))
    #expect(challenger.state("n1") == .alive)
    #expect(challenger(.challenge("n1", overStream: true)) == [.ignored(.nothingToDo)])
  }

  @Test(
    "without UDP, a challenge takes two push/pulls that list only the two members involved", arguments: [true, false])
  func stream(isDead: Bool) {
    var (challenger, accused) = pair(isDead: isDead)
    var effects = challenger(.challenge("n1", overStream: true))
    #expect(Self.pushPulls(challenger(.challenge("n1", overStream: true))).isEmpty, "one at a time")
    var exchanges = 0
    while exchanges < 5, let (exchange, state) = Self.pushPulls(effects).first {
      exchanges += 1
      #expect(state.states.map(\.name) == ["me", "n1"])
      effects = []
      for case .reply(_, .pushPull(let reply)) in accused(.pushPullReceived(state, exchange: .init(number: 1))) {
        effects = challenger(.pushPullResponseReceived(exchange, reply))
      }
    }
    #expect(exchanges == 2 && challenger.state("n1") == .alive && challenger.state("n2") == .alive)
  }

  @Test("the number of concurrent push/pulls for challenges is bounded")
  func bounded() {
    var lab = Lab(others: 100)
    let opened = (1...100).flatMap { number in
      lab.deliver(.suspect(Lab.accusation("n\(number)", by: "other")))
      return Self.pushPulls(lab(.challenge("n\(number)", overStream: true)))
    }
    #expect(opened.count == Swim.Limits.maxConcurrentChallenges)
  }

  private static func pushPulls(_ effects: [Swim.Effect]) -> [(Swim.OutgoingExchange, PushPull)] {
    effects.compactMap { if case .openPushPull(let exchange, _, let state) = $0 { (exchange, state) } else { nil } }
  }
}
