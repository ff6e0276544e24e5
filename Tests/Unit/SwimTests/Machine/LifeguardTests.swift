import Clockwork
import Swim
import Testing

/// Checks that each Lifeguard component can be disabled for an experiment without affecting the others.
@Suite("disabling Lifeguard components")
struct LifeguardTests {
  private static func lab(_ lifeguard: Swim.Lifeguard, others: Int = 5) -> Lab {
    var configuration = Swim.Configuration.lan
    configuration.lifeguard = lifeguard
    return Lab(configuration, others: others)
  }

  @Test(
    "without Local Health Aware Probe, a refutation leaves the local health multiplier at zero",
    arguments: [Swim.Lifeguard.all, .none])
  func awareness(_ lifeguard: Swim.Lifeguard) {
    var lab = Self.lab(lifeguard)
    lab.deliver(.suspect(Lab.accusation("me", by: "n2")))
    #expect(lab.swim.localHealthMultiplier == (lifeguard == .none ? 0 : 1))
  }

  @Test(
    "without Local Health Aware Suspicion, an unconfirmed suspicion expires after the minimum timeout",
    arguments: [(Swim.Lifeguard.all, false), (.paper, false), (.stallCompensation, true), (.none, true)])
  func suspicion(_ lifeguard: Swim.Lifeguard, _ isShort: Bool) throws {
    var lab = Self.lab(lifeguard)
    lab.deliver(.suspect(Lab.accusation("n1", by: "n2")))
    let death = try lab.pass { effect in
      if case .event(.died(let member, _)) = effect, member.name == "n1" { true } else { nil }
    }
    #expect((death.after == .seconds(4)) == isShort)
  }

  @Test(
    "without stall compensation, a member suspects its probe target immediately after a stall",
    arguments: [(Swim.Lifeguard.all, MemberState.alive), (.paper, .suspect)])
  func stalls(_ lifeguard: Swim.Lifeguard, _ state: MemberState) throws {
    var lab = Self.lab(lifeguard, others: 1)
    _ = try lab.passUntilPing()
    lab.stall(.seconds(5))
    lab(.wake)
    #expect(lab.state("n1") == state)
  }

  @Test("preloaded members are known, but cause no events or broadcasts")
  func assumed() {
    var lab = Lab(started: false)
    lab.swim.preload(
      (1...3).map { number in
        Member(name: "n\(number)", address: Lab.address(number), incarnation: 4, state: .alive, since: .zero)
      })
    #expect(lab(.start).filter { if case .event = $0 { true } else { false } }.isEmpty)
    #expect(lab.swim.livePeerCount == 3 && lab.swim.member(named: "n2")?.incarnation == 4)
    #expect(lab.swim.resourceCounts.members == 3 && lab.swim.resourceCounts.broadcasts == 1)
  }
}
