package import Swim

/// A script for the membership (SWIM gossip) simulation: timed faults and assertions, parsed from text with one step
/// per line. `language` documents the syntax and each action.
package struct Scenario: Sendable {
  package struct Step: Sendable {
    package var time: Duration
    package var action: Action
    /// The step's source text, which the trace prints.
    package var text: String
  }

  package enum Action: Sendable {
    case crash(MemberReference)
    case crashHalf
    /// Restarts a member, at a new address if `elsewhere` is true.
    case restart(MemberReference, elsewhere: Bool)
    /// Restarts all members that are down.
    case restartAllDown
    case leave(MemberReference)
    case pause(MemberReference)
    case resume(MemberReference)
    case pausing(Pausing)
    /// Sets the member's metadata.
    case meta(MemberReference, String)
    /// The probability that a packet is lost. The next two cases are probabilities too.
    case loss(Double)
    case duplicates(Double)
    case reorder(Double)
    case latency(ClosedRange<Duration>)
    /// The maximum clock drift, as a fraction.
    case drift(Double)
    /// Drops all packets from the first member to the second.
    case cut(MemberReference, MemberReference)
    /// Undoes `cut`.
    case restoreLink(MemberReference, MemberReference)
    /// Drops datagrams from the first member to the second if the flag is true, and stops dropping them if it is false.
    case mute(MemberReference, MemberReference, Bool)
    case partition(PartitionSide)
    /// Ends the partition.
    case heal
    /// Delivers a forged gossip message to the member.
    case inject(MemberReference, Rumor)
    /// Asserts the state that `observer` has for `subject`. A nil observer means all running members.
    case expect(observer: MemberReference?, subject: MemberReference, ExpectedState)
    /// Restarts the measurement of traffic.
    case measure
    case record(Record)
    /// Records the member's view of the cluster.
    case show(MemberReference)
  }

  package enum MemberReference: Sendable, Hashable {
    case number(Int)
    /// A placeholder for a member that the seed chooses.
    case letter(Character)
  }

  /// The members that a partition separates from all others.
  package enum PartitionSide: Sendable {
    case half
    case members([MemberReference])
  }

  /// Repeated process pauses. `share` is the fraction of members affected (at least one member, and never member 0),
  /// and `duration` is the duration of each pause.
  package struct Pausing: Sendable {
    package var share: Double
    package var duration: ClosedRange<Duration>
  }

  /// A gossip message about a member, with an incarnation number.
  package enum Rumor: Sendable {
    case alive(MemberReference, UInt32, elsewhere: Bool)
    case suspect(MemberReference, UInt32, from: MemberReference)
    case dead(MemberReference, UInt32, from: MemberReference)
  }

  package enum ExpectedState: Sendable, Hashable {
    case known(MemberState)
    case unknown
  }

  /// What a run writes to its recorded output.
  package enum Record: Sendable, Hashable {
    case off
    case events
    case packets
  }

  /// Which members are not running at the start.
  package enum Late: Sendable, Hashable {
    case noMembers
    case half
    /// All members except the given number of lowest-numbered ones.
    case allBut(Int)
  }

  /// The source of the scenario, used to print a command that reproduces the run.
  package enum Origin: Sendable, Hashable {
    /// A built-in scenario, which the command line selects by name.
    case builtIn
    case file(String)
    case inline(String)
  }

  package var name: String
  package var origin = Origin.builtIn
  /// The protocol's timing configuration.
  package var profile: Swim.Configuration
  package var steps: [Step]
  package var end: Duration
  /// Whether all members know each other at the start, instead of joining.
  package var isWarm = false
  /// Whether the invariant checkers run and a trace is kept.
  package var isChecked = true
  package var late = Late.noMembers
  /// The default cluster size and seed. Files in `Tests/Simulation/Scenarios` set them so that their expected output is
  /// reproducible.
  package var members: Int?
  package var seed: UInt64?

  package init(name: String, profile: Swim.Configuration, steps: [Step], end: Duration) {
    self.name = name
    self.profile = profile
    self.steps = steps
    self.end = end
  }
}

/// A syntax error in a scenario's text.
package struct ScenarioError: Error, Sendable, Equatable, CustomStringConvertible {
  package let line: Int
  package let reason: String

  package var description: String { "line \(line): \(reason)" }
}
