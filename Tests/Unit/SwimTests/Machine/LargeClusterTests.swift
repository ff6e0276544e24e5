import Clockwork
import Glibc
import Swim
import Testing

@Suite("ten thousand members")
struct LargeClusterTests {
  private static func merged(_ count: Int) -> Lab {
    var configuration = Swim.Configuration.lan
    // No peer responds in this test, so the intervals are long enough that no probe fails.
    configuration.probeInterval = .seconds(36_000)
    configuration.pushPullInterval = .seconds(36_000)
    var lab = Lab(configuration)
    let states = (1...count).map { number in
      PushPull.State(
        name: "n\(number)", address: Lab.address(number), meta: [1, 2, 3], incarnation: 1, state: .alive,
        versions: .memberlistDefault)
    }
    lab(.pushPullReceived(PushPull(isJoin: true, states: states), exchange: Swim.IncomingExchange(number: 1)))
    return lab
  }

  /// Returns the CPU seconds needed to handle and gossip `messages` alive messages about random members.
  private func work(_ lab: inout Lab, members: Int, messages: Int) -> Double {
    var generator = SplitMix64(seed: 3)
    let start = Self.secondsWorked
    for number in 0..<messages {
      let member = Int.random(in: 1...members, using: &generator)
      lab.deliver(.alive(Lab.alive(member, UInt32(number + 2))), .ping(Ping(sequence: 1, node: "me")))
      if number.isMultiple(of: 50) { lab.pass(.milliseconds(10)) }
    }
    return Self.secondsWorked - start
  }

  /// The CPU time of this thread in seconds, which excludes other load on the machine.
  private static var secondsWorked: Double {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
  }

  @Test("one push/pull adds all members, and suspect and dead messages about them are applied")
  func everybody() {
    var lab = Self.merged(10_000)
    #expect(lab.swim.livePeerCount == 10_000)
    #expect(lab.swim.members(at: lab.now).count == 10_001)
    for number in 1...2000 { lab.deliver(.suspect(Lab.accusation("n\(number)", by: "x"))) }
    for number in 1...1000 { lab.deliver(.dead(Lab.accusation("n\(number)", by: "x"))) }
    #expect(lab.swim.livePeerCount == 9000)
  }

  @Test("the CPU time per message is less than 12 times that in a cluster of one hundred")
  func cost() {
    var small = Self.merged(100)
    var large = Self.merged(10_000)
    // Drains the broadcasts of the initial joins.
    small.pass(.seconds(1200))
    large.pass(.seconds(1200))
    // Alternates the runs and takes the best of three, because other processes share the CPU caches.
    var best = (small: Double.infinity, large: Double.infinity)
    for _ in 0..<3 {
      best.small = min(best.small, work(&small, members: 100, messages: 1500))
      best.large = min(best.large, work(&large, members: 10_000, messages: 1500))
    }
    // A linear scan of the members for each message would make the ratio about 100.
    #expect(best.large < 12 * best.small, "\(best.large) s against \(best.small) s")
  }
}
