import Clockwork
import Swim

/// The state and event loop of the membership (SWIM gossip) simulation: the members, the network, the scheduled events
/// and the invariant checkers.
///
/// A member is identified by its index in `nodes`. Its `life` counts its starts, so that events for an earlier process
/// can be dropped. Its backlog holds the inputs that arrived while it was paused. An exchange is one request and
/// response over a stream (TCP connection). An excuse lets others declare a member dead without failing a check.
struct MembershipWorld {
  /// A scheduled event. An unlabeled integer is a member's index. The enum is indirect because the heap moves each
  /// event many times, and some cases are large.
  indirect enum Event {
    case start(Int)
    case wake(Int, life: Int)
    case input(Int, life: Int, Swim.Input)
    /// A stream reaches its target.
    case connected(from: Int, life: Int, Swim.OutgoingExchange, to: Swim.Address, [UInt8])
    /// A response reaches the member that opened the stream.
    case responded(Int, life: Int, Swim.OutgoingExchange, StreamResponse)
    /// Performs a step of the scenario (the script of faults and changes).
    case step(Scenario.Step)
    /// Checks that the other members have noticed a crash or leave.
    case checkGone(Int, life: Int, CheckDeadline)
    /// Begins one of a member's repeated pauses. Ignored unless `round` equals `pausingRound`.
    case beginRepeatedPause(Int, round: Int)
    case endRepeatedPause(Int, round: Int)
    /// A member handles the next input in its backlog.
    case readBacklog(Int, life: Int)
    /// Runs the periodic checks.
    case sample
  }

  enum StreamResponse {
    case bytes([UInt8])
    case failure(String)
  }

  /// The member process that opened a stream.
  struct Opener {
    let node: Int
    let life: Int
    let exchange: Swim.OutgoingExchange
  }

  let seed: UInt64
  let scenario: Scenario
  /// The bug that a test has injected, if any.
  let fault: PlantedFault?
  var generator: SplitMix64
  var network: VirtualNetwork
  var nodes: [VirtualNode] = []
  var heap = EventHeap<Event>()
  var now = Instant.zero
  var trace: Trace
  /// A scenario refers to members by letters. This is the member that each letter was assigned.
  var membersByLetter: [Character: Int] = [:]
  /// The member numbers, in the order in which they are assigned to letters.
  var letterCandidates: [Int]
  /// The settings for pausing some members repeatedly; nil while the scenario does not ask for that.
  var pausing: Scenario.Pausing?
  /// Counts the changes of `pausing`, so that pauses scheduled under earlier settings can be ignored.
  var pausingRound = 0
  /// The number of changes made to processes or to the network so far. A `checkGone` event uses it to detect that
  /// another fault has occurred since it was scheduled.
  var disturbances = 0

  /// The openers of the streams that await a response, by incoming exchange number.
  var openers: [UInt64: Opener] = [:]
  /// The last number that was assigned to an incoming exchange.
  var lastIncoming: UInt64 = 0
  /// The canceled exchanges, each as member number, life and exchange number.
  var canceledExchanges: Set<[UInt64]> = []

  var checkers: Checkers
  var recorder: StatisticsRecorder
  /// The saved state that the injected bug `rollback` restores.
  var snapshot: Swim?
  /// The number of trace lines before the first failure.
  private var firstFailure: Int?
  /// A buffer that `feed` reuses, to avoid allocations.
  private var effects: [Swim.Effect] = []

  /// The members whose events are collected in `listenerEvents`. Used by the batch simulation, which embeds this world
  /// and consumes the events.
  var listeners = 0..<0
  var listenerEvents: [(listener: Int, event: MemberEvent)] = []

  private static let sampleInterval = Duration.seconds(5)

  init(seed: UInt64, members: Int, scenario: Scenario, fault: PlantedFault?) {
    self.seed = seed
    self.scenario = scenario
    self.fault = fault
    generator = SplitMix64(seed: seed)
    network = VirtualNetwork(members: members)
    trace = Trace(isEnabled: scenario.isChecked)
    checkers = Checkers(scenario.profile, members: members)
    recorder = StatisticsRecorder(members: members)
    letterCandidates = (1..<members).shuffled(using: &generator) + [0]
    for number in 0..<members {
      let machine = makeMachine(number, at: VirtualNode.address(number), meta: [])
      nodes.append(VirtualNode(number: number, machine: machine))
    }
    // In a warm scenario, all members know each other from the start instead of joining.
    if scenario.isWarm {
      let allMembers = nodes.map(\.machine.me)
      for index in nodes.indices { nodes[index].machine.preload(allMembers) }
    }
    for number in initialMembers() {
      heap.plan(.start(number), at: .zero + (scenario.isWarm ? .zero : generator.jitter(upTo: .seconds(1))))
    }
    for step in scenario.steps { heap.plan(.step(step), at: .zero + step.time) }
    if scenario.isChecked { heap.plan(.sample, at: .zero + Self.sampleInterval) }
  }

  mutating func run() -> Report {
    while let time = heap.nextTime, time <= .zero + scenario.end {
      advance()
      if firstFailure == nil, checkers.haveFailed { firstFailure = trace.lines.count }
    }
    if scenario.isChecked { checkers.convergence.check(nodes) }
    return Report(
      seed: seed, members: nodes.count, scenario: scenario, failures: checkers.failures, trace: trace.lines,
      firstFailure: firstFailure,
      record: trace.record, digest: trace.digest,
      statistics: recorder.statistics(at: now, nodes, crashChecks: checkers.completeness.crashChecks))
  }

  /// Advances time to the next event and handles it.
  mutating func advance() {
    guard let (time, event) = heap.pop() else { return }
    now = time
    handle(event)
  }

  private mutating func handle(_ event: Event) {
    switch event {
    case .start(let number): start(number)
    case .wake(let number, let life):
      // Skip a timer that has been rescheduled. A paused member's timer fires when the member resumes.
      guard nodes[number].life == life, nodes[number].wakeAt == now, nodes[number].condition == .running else { return }
      nodes[number].wakeAt = nil
      feed(.wake, to: number)
    case .input(let number, let life, let input):
      guard nodes[number].life == life else { return }
      deliver(input, to: number)
    case .connected(let from, let life, let exchange, let to, let bytes):
      connected(Opener(node: from, life: life, exchange: exchange), to: to, bytes)
    case .responded(let number, let life, let exchange, let response):
      responseReceived(number, life, exchange, response)
    case .step(let step):
      trace.line(now, "-- \(step.text)")
      perform(step.action, step.text)
      reviewExcuses()
    case .checkGone(let number, let life, let deadline):
      guard nodes[number].life == life, !nodes[number].isUp, scenario.isChecked else { return }
      checkGone(number, deadline)
    case .readBacklog(let number, let life):
      guard nodes[number].life == life else { return }
      readBacklog(number)
    case .beginRepeatedPause(let number, let round): beginRepeatedPause(number, round)
    case .endRepeatedPause(let number, let round): endRepeatedPause(number, round)
    case .sample:
      plantRollback()
      checkers.sample(nodes, over: Self.sampleInterval, at: now)
      endExcuses()
      heap.plan(.sample, at: now + Self.sampleInterval)
    }
  }

  /// Delivers an input to a member. The input is queued if the member is paused or has a backlog. It is dropped if the
  /// member is down, or if it is a datagram and the backlog is full.
  mutating func deliver(_ input: Swim.Input, to number: Int) {
    guard nodes[number].isUp else { return }
    if nodes[number].condition == .running, nodes[number].backlog.isEmpty { return arrive(input, at: number) }
    if case .datagram = input, nodes[number].backlog.count >= VirtualNode.maxBacklogDatagrams { return }
    nodes[number].backlog.append(input)
  }

  /// Counts an input from the network for the load checker, and passes it to the member's state machine.
  mutating func arrive(_ input: Swim.Input, at number: Int) {
    if case .datagram(let messages, _) = input { checkers.load.received(messages, number) }
    feed(input, to: number)
  }

  /// Passes an input to a member's state machine, and performs the effects.
  mutating func feed(_ input: Swim.Input, to number: Int) {
    var effects = effects
    self.effects = []
    effects.removeAll(keepingCapacity: true)
    nodes[number].machine.handle(input, at: nodes[number].clock.reading(at: now), into: &effects)
    for effect in effects { perform(effect, of: number) }
    self.effects = effects
  }

  mutating func makeMachine(_ number: Int, at address: Swim.Address, meta: [UInt8]) -> Swim {
    Swim(
      name: VirtualNode.name(number), address: address, meta: meta, configuration: scenario.profile,
      seed: generator.next())
  }

  /// The members that start within the first second.
  private mutating func initialMembers() -> [Int] {
    switch scenario.late {
    case .noMembers: Array(nodes.indices)
    case .half: [0] + (1..<nodes.count).shuffled(using: &generator).prefix(nodes.count / 2)
    case .allBut(let count): Array(nodes.indices.prefix(count))
    }
  }
}
