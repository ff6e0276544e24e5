import Clockwork
import Swim

extension Scenario {
  /// Generates a scenario from a seed: a minute or two of random, possibly overlapping faults, followed by a quiet
  /// period in which all faults are repaired.
  package static func chaos(seed: UInt64, members: Int) -> Scenario {
    var chaos = Chaos(seed: seed, members: members)
    return chaos.scenario()
  }
}

/// Builds the random membership scenario. Steps are written in the scenario language; see `Scenario.language`.
private struct Chaos {
  private var generator: SplitMix64
  private let members: Int
  private var steps: [Scenario.Step] = []
  /// The time of the next step. The initial delay lets the members join first.
  private var time = Duration.seconds(8)
  /// When the last fault is repaired.
  private var lastRepairTime = Duration.zero
  /// Whether the scenario uses the `local` timing profile instead of `lan`.
  private let isLocal: Bool

  private static let faultCount = 10
  /// The maximum time between two faults, in milliseconds.
  private static let maxGapMilliseconds: Int64 = 16_000

  init(seed: UInt64, members: Int) {
    // The constant is "chaos" in ASCII. It makes this random sequence differ from the simulation's, which has the same
    // seed.
    generator = SplitMix64(seed: seed ^ 0x6368_616f_73)
    self.members = members
    isLocal = Bool.random(using: &generator)
  }

  mutating func scenario() -> Scenario {
    addBackgroundFaults()
    let longCrashIndex = Int.random(in: 0..<Self.faultCount, using: &generator)
    for number in 0..<Self.faultCount {
      let member = Int.random(in: 0..<members, using: &generator)
      var other = Int.random(in: 0..<members - 1, using: &generator)
      if other >= member { other += 1 }
      if number == longCrashIndex {
        add("crash \(member)", then: "restart \(member)", after: longCrashDuration())
      } else {
        addRandomFault(member, other, duration: milliseconds(500...20_000))
      }
      time += milliseconds(0...Self.maxGapMilliseconds)
    }
    time = max(time, lastRepairTime)
    for calm in ["loss 0%", "reorder 0%", "duplicates 0%"] { add(calm) }
    // Sort by time, keeping simultaneous steps in the order in which they were added.
    steps = steps.enumerated().sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }.map(\.element)
    let profile = isLocal ? Swim.Configuration.local : .lan
    return Scenario(
      name: "chaos", profile: profile.withNameReclaim, steps: steps,
      end: time + (isLocal ? .seconds(90) : .seconds(150)))
  }

  private mutating func milliseconds(_ range: ClosedRange<Int64>) -> Duration {
    .milliseconds(Int64.random(in: range, using: &generator))
  }

  /// The duration of the one long crash in each run. It is long enough that the member must be declared dead,
  /// regardless of other faults.
  private mutating func longCrashDuration() -> Duration { milliseconds(isLocal ? 40_000...60_000 : 65_000...90_000) }

  /// Adds background packet loss, reordering and duplication, which end with the last fault, and clock drift, which
  /// never ends.
  private mutating func addBackgroundFaults() {
    add("loss \(Int.random(in: 0...8, using: &generator))%")
    add("reorder \(Int.random(in: 0...5, using: &generator))%")
    add("duplicates \(Int.random(in: 0...3, using: &generator))%")
    add("drift \(Int.random(in: 0...2, using: &generator))%")
  }

  private mutating func addRandomFault(_ member: Int, _ other: Int, duration: Duration) {
    switch Int.random(in: 0..<9, using: &generator) {
    case 0: add("crash \(member)", then: "restart \(member)", after: duration)
    case 1: add("leave \(member)", then: "restart \(member)", after: duration + .seconds(6))
    case 2: add("pause \(member)", then: "resume \(member)", after: duration)
    case 3: add("partition half", then: "heal", after: duration)
    case 4: add("cut \(member) \(other)", then: "mend \(member) \(other)", after: duration)
    case 5: add("mute \(member) \(other)", then: "unmute \(member) \(other)", after: duration)
    case 6: add("crash half", then: "restart rest", after: duration)
    // Members 0 to 2 keep their addresses, because all members join through them. If they moved, a member that was down
    // at the time could not rejoin.
    case 7 where member > 2: add("crash \(member)", then: "restart \(member) elsewhere", after: duration)
    default: add("meta \(member) m\(steps.count)")
    }
  }

  private mutating func add(_ text: String, then undo: String, after duration: Duration) {
    add(text)
    add(undo, at: time + duration)
    lastRepairTime = max(lastRepairTime, time + duration)
  }

  private mutating func add(_ text: String, at moment: Duration? = nil) {
    guard let action = Scenario.action(text.split(separator: " ").map(String.init)) else {
      preconditionFailure("`\(text)` is no step of a scenario")
    }
    steps.append(Scenario.Step(time: moment ?? time, action: action, text: text))
  }
}
