import Clockwork
import Swim

/// The result of one run of the membership (SWIM gossip) simulation.
package struct Report: SimulationReport {
  package let seed: UInt64
  package let members: Int
  package let scenario: Scenario
  package let failures: [Finding]
  package let trace: [String]
  package let firstFailure: Int?
  /// The output of the scenario's `record` and `show` steps.
  package let record: [String]
  package let digest: UInt64
  package let statistics: MembershipStatistics

  /// A shell command that reproduces the run. A scenario that was given as text is first written to a file.
  package var repeatCommand: String {
    let (setupCommand, name) =
      switch scenario.origin {
      case .builtIn: ("", scenario.name)
      case .file(let path): ("", Shell.quoted(path))
      case .inline(let text): ("printf %s \(Shell.quoted(text)) >scenario.txt; ", "scenario.txt")
      }
    let lifeguard = Scenario.lifeguards.first { $0.value == scenario.profile.lifeguard }?.key ?? "on"
    return setupCommand + "ignareo simulate membership --seed \(seed) --members \(members) --scenario \(name)"
      + (scenario.profile.lifeguard == .all ? "" : " --lifeguard \(lifeguard)")
  }

  package var headline: String {
    let sent = "\(statistics.datagrams) datagrams, \(statistics.bytes) bytes, \(statistics.suspicions) suspicions"
    return "membership: scenario \(scenario.name), seed \(seed), \(members) members: \(sent)"
      + (passed && scenario.isChecked ? ", \(statistics.crashChecks) looks for crashed members" : "")
  }

  package var isChecked: Bool { scenario.isChecked }
}
