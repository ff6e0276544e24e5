package import Clockwork

/// A state machine that decides when a gossip accusation (a report that a node is suspect or dead) affects scheduling.
///
/// Nodes that firewalls separate cannot reach each other, so they accuse each other all the time. A coordinator has
/// better evidence, because it polls each node over HTTP. The coordinator challenges an accused node (sends it the
/// accusation) until the node refutes it by announcing that it is alive. While the node responds to polls, the
/// accusation is not applied.
package struct AccusationReview: Sendable {
  package enum State: Sendable { case alive, suspect, dead }

  package enum Input: Sendable {
    /// Gossip reported the named node's state. `alive` covers every announcement by the node, even if it was not
    /// accused.
    case gossip(String, State)
    /// The node responded to a poll. `process` changes with each restart, and is nil if the node does not report it.
    case responded(String, process: UInt64?)
    /// The node has left, or gossip has removed it from the member list.
    case removed(String)
    case wake
  }

  package enum Effect: Equatable, Sendable {
    /// The state that scheduling uses has changed.
    case apply(String, State)
    /// Send the node its accusation by UDP, and also over TCP if `overStream` is true.
    case challenge(String, overStream: Bool)
    case wake(Instant)
  }

  private struct Node {
    /// The state that scheduling uses.
    var applied = State.alive
    /// The accusation that the node has not refuted yet, if any.
    var accusation: OpenAccusation?
    /// Identifies the process that last responded to a poll, so that a restart can be detected.
    var process: UInt64?
    /// Whether gossip has announced the node since its last response. Each start is announced, so only then may a
    /// response come from a new process.
    var mayHaveRestarted = true
    var respondedAt: Instant?
    /// The accusations made while the node was responding to polls, from which `symptom(of:at:)` is derived.
    var history = FalseAccusations()
    /// The time of the most recently scheduled review, kept to avoid adding the same timer twice.
    var timerDue: Instant?
  }

  /// How long a node has to refute being declared dead. After this time it counts as dead even if it responds to polls.
  /// This expels a node that cannot refute, such as one whose gossip key was removed.
  package static let refutationLimit = Duration.seconds(10)
  /// How long a node counts as responsive after a response. This is two poll intervals, and less than the shortest
  /// suspicion timeout, so a silent node counts as dead as soon as gossip declares it dead.
  private static let silenceLimit = Duration.seconds(2)

  /// How long a sign of gossip failure (`GossipSymptom`) is reported after it was last observed.
  private let symptomLifetime: Duration
  private var nodes: [String: Node] = [:]
  private var timers = Timers<String>()

  /// - Parameter probeInterval: the gossip probe interval. The time between two accusations is proportional to it.
  package init(probeInterval: Duration) { symptomLifetime = probeInterval * 120 }

  package mutating func handle(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    switch input {
    case .gossip(let name, let state):
      recordGossip(state, of: name, at: now)
      review(name, at: now, into: &effects)
    case .responded(let name, let process):
      recordResponse(of: name, process: process, at: now)
      review(name, at: now, into: &effects)
    case .removed(let name): nodes[name] = nil
    case .wake: while let name = timers.popExpired(at: now) { review(name, at: now, into: &effects) }
    }
    if let due = timers.takeWakeupRequest() { effects.append(.wake(due)) }
  }

  /// The state that scheduling uses.
  package func state(of name: String) -> State { nodes[name]?.applied ?? .alive }

  /// Whether a response could still override the node's accusation. If so, the node must be polled even if it is dead.
  package func awaitsRefutation(by name: String, at now: Instant) -> Bool {
    nodes[name]?.accusation?.hasExpired(at: now) == false
  }

  /// How gossip is failing for the node, if it is. A symptom outlasts its accusation, so that it does not flap with the
  /// node's state.
  package func symptom(of name: String, at now: Instant) -> GossipSymptom? { nodes[name]?.history.symptom(at: now) }

  private mutating func recordGossip(_ state: State, of name: String, at now: Instant) {
    var node = nodes[name] ?? Node()
    defer { nodes[name] = node }
    guard state != .alive else {
      node.mayHaveRestarted = true
      let wasFalse = node.accusation.take()?.hasAlwaysResponded == true
      if wasFalse { node.history.recordRefuted(at: now, lifetime: symptomLifetime) }
      return
    }
    // Keep the open accusation if there is one, so that repeated reports do not restart its timers.
    node.accusation = node.accusation ?? OpenAccusation(at: now)
    if state == .dead { node.accusation?.recordDeath(at: now) }
  }

  private mutating func recordResponse(of name: String, process: UInt64?, at now: Instant) {
    var node = nodes[name] ?? Node()
    if process != node.process {
      // A response from an unknown process that has taken over the address does not show that the node is alive.
      guard node.mayHaveRestarted else { return }
      node.history = FalseAccusations()
    }
    node.process = process
    node.mayHaveRestarted = false
    node.respondedAt = now
    nodes[name] = node
  }

  /// Updates the state that scheduling uses for the node. If the node is accused, also sends any challenge that is due
  /// and schedules the next review.
  private mutating func review(_ name: String, at now: Instant, into effects: inout [Effect]) {
    guard var node = nodes[name] else { return }
    defer { nodes[name] = node }
    // The time until which the node counts as responsive, or nil if it does not count as responsive now.
    let respondsUntil = node.respondedAt.map { $0 + Self.silenceLimit }.flatMap { $0 > now ? $0 : nil }
    let state = node.accusation?.state(isResponding: respondsUntil != nil, at: now) ?? .alive
    if exchange(&node.applied, with: state) != state { effects.append(.apply(name, state)) }

    guard var accusation = node.accusation, !accusation.hasExpired(at: now) else { return }
    defer { node.accusation = accusation }
    if respondsUntil == nil {
      accusation.recordSilence()
      node.history = FalseAccusations()
    }
    if accusation.ignoresChallenges(at: now) { node.history.recordIgnored(at: now, lifetime: symptomLifetime) }
    if let attempt = accusation.takeChallenge(at: now) {
      // A TCP connection costs far more than a datagram, so it is used only for a node that is known to be running.
      effects.append(.challenge(name, overStream: attempt > 1 && respondsUntil != nil))
    }
    let due = min(accusation.nextReview, respondsUntil ?? accusation.nextReview)
    if exchange(&node.timerDue, with: due) != due { timers.add(due, name) }
  }
}
