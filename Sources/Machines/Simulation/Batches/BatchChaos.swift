import Clockwork

extension BatchScenario {
  /// Generates a random scenario from a seed. Faults occur in sequence, some of them overlapping, and all are repaired
  /// by the end.
  package static func chaos(seed: UInt64) -> BatchScenario {
    var chaos = BatchChaos(seed: seed)
    return chaos.scenario()
  }
}

/// Builds the random `chaos` scenario of the batch simulation. Each step is written as a line of the scenario language
/// (see `BatchScenario.language`) and then parsed.
private struct BatchChaos {
  private var generator: SplitMix64
  private var steps: [BatchScenario.Step] = []
  /// The virtual time of the next fault.
  private var time = Duration.milliseconds(100)
  /// The number of batches submitted so far.
  private var batchCount = 0
  private var coordinatorCount = 1

  /// The number of random events in a scenario. Most are faults, and some are further submissions.
  private static let eventCount = 10
  /// Node numbers are drawn below this bound. The simulation reduces them modulo the actual number of nodes.
  private static let maxNodes = 100
  /// Per-host limits to draw from, in the syntax of `--limit`.
  private static let limits = ["5/s", "9/s,3", "10/s", "20/s", "20/s,2", "1", "4", "100/s", "auto,20/s,4"]

  /// The XOR constant is "batch" in ASCII. It keeps this random sequence distinct from that of the simulation itself.
  init(seed: UInt64) { generator = SplitMix64(seed: seed ^ 0x6261_7463_68) }

  mutating func scenario() -> BatchScenario {
    addBackgroundConditions()
    if Int.random(in: 0..<4, using: &generator) == 0 { coordinatorCount = Int.random(in: 2...3, using: &generator) }
    submit()
    for _ in 0..<Self.eventCount {
      let node = Int.random(in: 0..<Self.maxNodes, using: &generator)
      addRandomEvent(node, duration: .milliseconds([30, 300, 3_000, 20_000].randomElement(using: &generator)!))
      time += .milliseconds(Int64.random(in: 0...1_500, using: &generator))
    }
    // Sort by time. Steps with the same time keep their order.
    steps = steps.enumerated().sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }.map(\.element)
    let end = max(time, steps.last?.time ?? .zero) + .seconds(1)
    var scenario = BatchScenario(name: "chaos", steps: steps, end: end)
    scenario.coordinators = coordinatorCount
    return scenario
  }

  /// Adds the background conditions that last for the whole scenario: error rates, latencies and clock drift. About
  /// half of all scenarios have no random network errors.
  private mutating func addBackgroundConditions() {
    if Bool.random(using: &generator) {
      // `poison` (tasks that crash their node) gets its own rate below.
      for chance in BatchScenario.Chance.allCases where chance != .poison {
        add("\(chance) \(Int.random(in: 0...8, using: &generator))%", at: .zero)
      }
    }
    if Int.random(in: 0..<6, using: &generator) == 0 { add("poison 2%", at: .zero) }
    // `renamed` is the chance that a restarted coordinator has a new name.
    if Int.random(in: 0..<3, using: &generator) == 0 { add("renamed 60%", at: .zero) }
    if Bool.random(using: &generator) { add("latency 1ms 50ms", at: .zero) }
    if Bool.random(using: &generator) { add("sync 5ms 80ms", at: .zero) }
    add("drift \(Int.random(in: 0...3, using: &generator))%", at: .zero)
  }

  private mutating func submit() {
    let tasks = Int.random(in: 1...70, using: &generator)
    switch Int.random(in: 0..<6, using: &generator) {
    case 0: add("join \(tasks)", at: time)
    case 1: add("fetch \(tasks) \(Self.limits.randomElement(using: &generator)!)", at: time)
    case 2: add("crawl \(tasks)", at: time)
    default: add("submit \(tasks)", at: time)
    }
    // Some batches are canceled, either immediately or later.
    if Int.random(in: 0..<4, using: &generator) == 0 {
      add("cancel \(batchCount)", at: time + .milliseconds([1, 15, 200, 3_000].randomElement(using: &generator)!))
    }
    if Int.random(in: 0..<6, using: &generator) == 0 {
      let pause = time + .milliseconds(Int64.random(in: 1...900, using: &generator))
      add("pause \(batchCount)", at: pause)
      add("resume \(batchCount)", at: pause + .milliseconds(Int64.random(in: 1...9_000, using: &generator)))
    }
    batchCount += 1
  }

  /// Adds one random fault, usually with the step that repairs it, or submits another batch.
  private mutating func addRandomEvent(_ node: Int, duration: Duration) {
    let repairTime = time + duration
    switch Int.random(in: 0..<13, using: &generator) {
    case 0: add("crash \(node)", then: "restart \(node)", at: repairTime)
    // Some partitions end just within the grace period (how long a coordinator waits for an unreachable node), and some
    // end after it.
    case 1: add("partition \(node)", then: "heal \(node)", at: time + duration * [1, 2.6, 4][node % 3])
    case 2: add("slow \(node)", then: "fast \(node)", at: repairTime)
    case 3: add("refuse \(node)", then: "accept \(node)", at: repairTime)
    case 4: add("suspect \(node)", at: time)
    case 5: add("drain \(node)", then: "restart \(node)", at: repairTime + .seconds(5))
    case 6, 7: addCoordinatorOutage("kill", duration)
    case 8: addCoordinatorOutage("power", duration)
    // `full` fills the disks, and `room` frees them again.
    case 9: add("full", then: "room", at: repairTime)
    case 10: add("stall \(node) \(Int(duration.inMilliseconds))ms", at: time)
    default: submit()
    }
  }

  /// Stops a random coordinator with the step `kill` or `power`, and starts it again within 3 seconds.
  private mutating func addCoordinatorOutage(_ command: String, _ duration: Duration) {
    let coordinator = Int.random(in: 0..<coordinatorCount, using: &generator)
    add("\(command) \(coordinator)", then: "start \(coordinator)", at: time + min(duration, .seconds(3)))
  }

  /// Adds a fault at the current time, and the step that repairs it at `end`.
  private mutating func add(_ text: String, then undo: String, at end: Duration) {
    add(text, at: time)
    add(undo, at: end)
  }

  private mutating func add(_ text: String, at time: Duration) {
    guard let action = BatchScenario.action(text.split(separator: " ").map(String.init)) else {
      preconditionFailure("`\(text)` is no step of a scenario")
    }
    steps.append(BatchScenario.Step(time: time, action: action, text: text))
  }
}
