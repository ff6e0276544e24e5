import Clockwork
import Swim

/// All invariant checkers of the membership (SWIM gossip) simulation.
struct Checkers {
  var accuracy = AccuracyChecker()
  var completeness = CompletenessChecker()
  var convergence = ConvergenceChecker()
  var incarnations: IncarnationChecker
  var packetSizes = PacketSizeChecker()
  var load: LoadChecker
  var memory: MemoryChecker
  /// The scenario's assertions that failed.
  var failedAssertions: [Finding] = []

  init(_ profile: Swim.Configuration, members: Int) {
    incarnations = IncarnationChecker(profile)
    load = LoadChecker(profile, members: members)
    memory = MemoryChecker(members: members)
  }

  /// Runs the periodic checks. Called every few seconds of simulated time.
  mutating func sample(_ nodes: [VirtualNode], over interval: Duration, at now: Instant) {
    for node in nodes where node.condition == .running {
      // The first entry is the member itself.
      for member in node.machine.members(at: node.clock.reading(at: now)).dropFirst() {
        incarnations.saw(member, by: node)
      }
      memory.check(node, at: now)
    }
    load.endWindow(of: interval, nodes, at: now)
  }

  /// Whether any check has failed. Cheap enough to call after every event.
  var haveFailed: Bool {
    !(accuracy.failures.isEmpty && completeness.failures.isEmpty && convergence.failures.isEmpty
      && incarnations.failures.isEmpty && packetSizes.failures.isEmpty && load.failures.isEmpty
      && memory.failures.isEmpty && failedAssertions.isEmpty)
  }

  var failures: [Finding] {
    accuracy.failures + completeness.failures + convergence.failures + incarnations.failures + packetSizes.failures
      + load.failures + memory.failures + failedAssertions
  }
}
