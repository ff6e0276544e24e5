import Clockwork

/// A batch simulation scenario in which a node is killed at a fixed interval and replaced by a node with another name.
struct Churn {
  static let all = [
    // Without losses, 500 slots finish 25 of these tasks a second.
    Churn(name: "churn", nodes: 10, capacity: 50, work: "10000 20s", throughput: 20, interval: 30, replacements: 16),
    // Far more slots than tasks. The kills end within 125 s, and the required throughput allows 300 s in total. A
    // scheduler that ran only three tasks at a time would need 2,000 s.
    Churn(name: "spot", nodes: 3, capacity: 10_000, work: "60 100s", throughput: 0.2, interval: 20, replacements: 6),
  ]

  /// The number of spare node names. A name is reused only after this many other replacements, by which time the
  /// cluster has declared it dead.
  private static let spares = 3
  private static let startMilliseconds = 3_000

  let name: String
  let nodes: Int
  /// Slots per node.
  let capacity: Int
  /// The arguments of the scenario's `work` step: the number of tasks and the duration of each.
  let work: String
  /// The minimum results per second that the run must reach.
  let throughput: Double
  /// Seconds between two kills.
  let interval: Int
  /// The number of nodes that are killed and replaced in total.
  let replacements: Int

  /// Generates the scenario's text, in the syntax of `BatchScenario.language`.
  func text(seed: UInt64) -> String {
    // The constant is "churn" in ASCII. It keeps this random sequence distinct from that of the simulation itself.
    var generator = SplitMix64(seed: seed ^ 0x63_6875_726e)
    var live = Array(0..<nodes)
    var spares = Array(nodes..<nodes + Self.spares)
    var lines = ["fleet \(nodes + spares.count) \(capacity)", "throughput \(throughput)/s"]
    // The spare nodes stay down until they replace a node.
    lines += spares.map { "at 0s crash \($0)" } + ["at \(Self.startMilliseconds)ms work \(work)"]
    var time = Self.startMilliseconds + Int.random(in: 0..<interval * 1_000, using: &generator)
    for _ in 0..<replacements {
      let victimIndex = Int.random(in: 0..<nodes, using: &generator)
      let successor = spares.removeFirst()
      let bootMilliseconds = Int.random(in: 0...5_000, using: &generator)
      lines += ["at \(time)ms crash \(live[victimIndex])", "at \(time + bootMilliseconds)ms restart \(successor)"]
      spares.append(exchange(&live[victimIndex], with: successor))
      time += interval * 1_000
    }
    return (lines + ["until \(time)ms"]).joined(separator: "\n")
  }
}
