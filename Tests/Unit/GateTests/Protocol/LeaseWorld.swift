import Clockwork
import Gate
import HTTP
import Messages
import Optimized

/// Joins both sides of the lease protocol over a faulty network, in virtual time. It only performs the machines'
/// effects, and checks what `limits.md` and `failover.md` promise.
final class LeaseWorld {
  /// One poll's connection.
  final class Connection {
    let poll: LeasePoll
    let coordinator: Coordinator
    /// Whether the node can still respond, as far as it knows.
    var isOpen = true

    init(_ poll: LeasePoll, from coordinator: Coordinator) {
      self.poll = poll
      self.coordinator = coordinator
    }
  }

  class Process {
    var isAlive = true
    var frozenUntil = Instant.zero
    /// Counts the wakeups that were requested, so that only the latest one fires.
    var wakeups = 0
  }

  final class Coordinator: Process {
    let sender: ShardSender
    var machine: BrokerMachine
    var connections: [Int: Connection] = [:]
    /// The node processes that gossip has reported as members, by name.
    var members: [String: Node] = [:]
    /// Since when the process has been dead, frozen or evading probes.
    var inactiveSince: Instant?
    var evadesProbes = false
    var successor: ClaimHolder?

    init(epoch: Int, seed: UInt64) {
      sender = ShardSender(name: "coordinator", epoch: epoch, token: UInt64(epoch))
      machine = BrokerMachine(seed: seed)
    }
  }

  final class Node: Process {
    let name: String
    let authority: Authority
    var gate = HostGate()
    var session = SessionMachine<Connection>()
    var claims = ClaimTable(maxIdentities: 1)
    var partitionedUntil = Instant.zero
    /// Until when gossip wrongly has the node as dead.
    var hiddenUntil = Instant.zero
    var queuedTasks = 0
    /// The latest revision of each batch's override that has arrived, and that should.
    var overrides: [String: Int] = [:]
    var expectedOverrides: [String: Int] = [:]
    var probe: (start: Instant, then: (Bool) -> Void)?
    /// The epochs of the coordinators that its list of leases has reached.
    var reportedTo: Set<Int> = []
    /// Whether a coordinator had to start granting without that list, the one case in which two nodes may hold a key.
    var isMissed = false
    /// The keys that it may share for that reason, until it gives them back.
    var excusedKeys: Set<TaskKey> = []

    init(name: String, at authority: Authority) {
      self.name = name
      self.authority = authority
    }
  }

  static let keys = (1...3).map { TaskKey(hash: $0) }
  /// A limit that no test reaches, so that only the lease holds a task back.
  private static let terms = Claim.Terms(limit: TaskLimit(concurrency: 1_000_000))

  var random: SplitMix64
  /// The probability that a message is lost, and also that its connection breaks, or that it is late by seconds.
  var faultRate = 0.0
  /// The addresses whose host is gone, so that connections time out instead of being refused.
  var silentAddresses: Set<Authority> = []
  private(set) var now = Instant.zero + .seconds(100)
  private(set) var nodes: [Node] = []
  /// All coordinator processes, oldest first.
  private(set) var coordinators: [Coordinator] = []
  private(set) var violations: [String] = []
  /// Called with each poll that a coordinator sends.
  var onPoll: (LeasePoll) -> Void = { _ in }
  private var revision = 0
  private var events = EventQueue()

  init(nodes count: Int, seed: UInt64) {
    random = SplitMix64(seed: seed)
    for number in 0..<count { startNode("n\(number)", at: Authority(host: "h\(number)", port: 1)) }
    startCoordinator()
  }

  var coordinator: Coordinator { coordinators[coordinators.count - 1] }

  func run(for seconds: Double) {
    let end = now + .seconds(seconds)
    while violations.isEmpty, let event = events.removeFirst(dueBy: end) {
      now = event.due
      event.action()
    }
    now = end
  }

  /// Schedules an action. It waits while `process` is frozen, and is dropped once that has exited.
  func at(_ due: Instant, on process: Process? = nil, _ action: @escaping () -> Void) {
    events.add(at: max(now, due)) { [unowned self] in
      guard let process else { return action() }
      guard process.isAlive else { return }
      if process.frozenUntil > now { at(process.frozenUntil, on: process, action) } else { action() }
    }
  }

  private func wake(_ process: Process, at due: Instant, _ action: @escaping () -> Void) {
    process.wakeups += 1
    at(due, on: process) { [number = process.wakeups] in if process.wakeups == number { action() } }
  }

  // MARK: Processes

  /// Starts a coordinator process, which replaces any that still runs.
  func startCoordinator() {
    let coordinator = Coordinator(epoch: coordinators.count + 1, seed: random.next())
    coordinators.append(coordinator)
    for node in nodes where node.hiddenUntil > now { node.isMissed = true }
    at(now + .seconds(5)) { [unowned self] in
      guard coordinator.isAlive else { return }
      for node in nodes where !node.reportedTo.contains(coordinator.sender.epoch) { node.isMissed = true }
    }
    gossip(to: coordinator)
  }

  func stop(_ coordinator: Coordinator) {
    coordinator.isAlive = false
    coordinator.inactiveSince = coordinator.inactiveSince ?? now
    for number in coordinator.connections.keys { close(number, of: coordinator) }
  }

  func startNode(_ name: String, at authority: Authority) {
    silentAddresses.remove(authority)
    let node = Node(name: name, at: authority)
    // A replaced coordinator that still runs may reach the new process first, and grant it leases of its own.
    node.isMissed = coordinators.dropLast().contains(where: \.isAlive)
    nodes.append(node)
  }

  func stop(_ node: Node) {
    node.isAlive = false
    nodes.removeAll { $0 === node }
    if let connection = node.session.heldPoll { send(.failure("reset", isRefused: false), on: connection, from: node) }
  }

  /// Makes gossip declare a running node dead.
  func hide(_ node: Node, for seconds: Double) {
    node.hiddenUntil = now + .seconds(seconds)
    if coordinators.contains(where: { $0.isAlive && !node.reportedTo.contains($0.sender.epoch) }) {
      node.isMissed = true
    }
  }

  /// Reports the nodes to the coordinator about once a second. A node's exit is noticed some seconds late.
  private func gossip(to coordinator: Coordinator) {
    for (name, node) in coordinator.members.sorted(by: { $0.key < $1.key })
    where node.isAlive ? node.hiddenUntil > now : happens(0.2) {
      coordinator.members[name] = nil
      feed(coordinator, .nodeGone(name))
    }
    for node in nodes where node.hiddenUntil <= now && node.partitionedUntil <= now {
      feed(coordinator, .nodeSeen(node.name, at: node.authority))
      guard coordinator.members.updateValue(node, forKey: node.name) !== node else { continue }
      // A coordinator repeats a batch's override when it attaches to the node's shards again.
      for (batch, revision) in node.expectedOverrides.sorted(by: <) {
        feed(coordinator, .override(BatchOverride(batch: batch, revision: revision), node: node.name))
      }
    }
    at(now + .seconds(0.5) + random.jitter(upTo: .seconds(1)), on: coordinator) { [unowned self] in
      gossip(to: coordinator)
    }
  }

  // MARK: What users and other coordinators do

  /// Queues a task that needs the key's lease.
  func submit(_ key: TaskKey, to node: Node) {
    node.queuedTasks += 1
    at(now, on: node) { [unowned self] in withGate(node) { _ = $0.enter(key, .task, Self.terms, at: now, into: &$1) } }
  }

  func change(_ batch: String) {
    at(now, on: coordinator) { [unowned self, coordinator] in
      guard coordinator === self.coordinator else { return }
      revision += 1
      for node in coordinator.members.values { node.expectedOverrides[batch] = revision }
      feed(coordinator, .override(BatchOverride(batch: batch, revision: revision), node: nil))
    }
  }

  func probe(_ node: Node, then: @escaping (_ isActive: Bool) -> Void = { _ in }) {
    at(now, on: node) { [unowned self] in
      node.probe = node.probe ?? (now, then)
      feed(node, .probe)
    }
  }

  // MARK: The coordinator's effects

  func feed(_ coordinator: Coordinator, _ input: BrokerMachine.Input) {
    coordinator.machine.expectedNodes = nodes.filter { $0.hiddenUntil <= now }.map(\.name)
    coordinator.machine.evadesProbes = coordinator.evadesProbes
    var effects: [BrokerMachine.Effect] = []
    coordinator.machine.handle(input, at: now, into: &effects)
    for effect in effects {
      switch effect {
      case .send(let poll): send(Connection(poll, from: coordinator))
      case .cancel(let number): close(number, of: coordinator)
      case .wake(let due): wake(coordinator, at: due) { [unowned self] in feed(coordinator, .wake) }
      case .replaced(_, let holder): coordinator.successor = holder
      case .failing, .synced, .expired, .granting: break
      }
    }
    if coordinator.successor != nil { stop(coordinator) }
  }

  private func close(_ number: Int, of coordinator: Coordinator) {
    // The node does not always learn of it.
    coordinator.connections.removeValue(forKey: number)?.isOpen = happens(faultRate)
  }

  private func deliver(_ outcome: LeasePoll.Outcome, on connection: Connection, from node: Node? = nil) {
    let sender = connection.coordinator
    guard sender.connections[connection.poll.number] != nil else { return }
    close(connection.poll.number, of: sender)
    if case .response(let message) = outcome, message.reports.contains(.synced) {
      checkHolders()
      node?.reportedTo.insert(sender.sender.epoch)
      if sender === coordinator { node?.isMissed = false }
    }
    feed(sender, .pollEnded(connection.poll, outcome))
  }

  // MARK: The network

  private func happens(_ probability: Double) -> Bool { Double.random(in: 0..<1, using: &random) < probability }

  /// When a message that is sent now arrives. TCP retransmits across a partition.
  private func arrival(at node: Node?) -> Instant {
    max(now, node?.partitionedUntil ?? now) + random.jitter(upTo: happens(faultRate) ? .seconds(15) : .milliseconds(20))
  }

  private func send(_ connection: Connection) {
    let poll = connection.poll
    onPoll(poll)
    connection.coordinator.connections[poll.number] = connection
    func fail(at due: Instant) {
      at(due, on: connection.coordinator) { [unowned self] in deliver(.failure("", isRefused: false), on: connection) }
    }
    fail(at: now + GateLimits.pollDeadline)
    // The request may still arrive after its connection has broken.
    if happens(faultRate) { fail(at: arrival(at: nil)) }
    guard !happens(faultRate) else { return }
    at(arrival(at: nodes.first { $0.authority == poll.authority })) { [unowned self] in
      if let node = nodes.first(where: { $0.authority == poll.authority }) {
        at(now, on: node) { [unowned self] in receive(connection, on: node) }
      } else if !silentAddresses.contains(poll.authority) {
        send(.failure("refused", isRefused: true), on: connection, from: nil)
      }
    }
  }

  private func send(_ outcome: LeasePoll.Outcome, on connection: Connection, from node: Node?) {
    guard !happens(faultRate) else { return }
    at(arrival(at: node), on: connection.coordinator) { [unowned self] in deliver(outcome, on: connection, from: node) }
  }

  // MARK: The node's effects

  private func receive(_ connection: Connection, on node: Node) {
    let sender = connection.coordinator.sender
    if let holder = node.claims.successor(of: sender) { return send(.replaced(by: holder), on: connection, from: node) }
    node.claims.recordHolder(sender, live: [])
    for override in connection.poll.message.overrides {
      node.overrides[override.batch] = max(override.revision, node.overrides[override.batch] ?? 0)
    }
    feed(node, .poll(connection, connection.poll.message))
  }

  func feed(_ node: Node, _ input: SessionMachine<Connection>.Input) {
    var effects: [SessionMachine<Connection>.Effect] = []
    if node.session.heldPoll?.isOpen == false { node.session.handle(.pollClosed, at: now, into: &effects) }
    node.session.handle(input, at: now, into: &effects)
    var needsResync = false
    for effect in effects {
      switch effect {
      case .respond(let connection, let message): send(.response(message), on: connection, from: node)
      case .resync: needsResync = true
      case .apply(let update):
        withGate(node) {
          if needsResync { $0.resync(at: now, into: &$1) }
          $0.apply(update, at: now, into: &$1)
        }
        checkHolders()
      case .probeEnded(let isActive): checkProbe(of: node, isActive: isActive)
      case .wake(let due): wake(node, at: due) { [unowned self] in feed(node, .wake) }
      }
    }
  }

  private func withGate(_ node: Node, _ body: (inout HostGate, inout [HostGate.Effect]) -> Void) {
    var effects: [HostGate.Effect] = []
    body(&node.gate, &effects)
    var reports: [LeaseReport] = []
    for effect in effects {
      switch effect {
      case .report(let report): reports.append(report)
      case .wake(let due): at(due, on: node) { [unowned self] in withGate(node) { $0.wake(at: now, into: &$1) } }
      case .resume(let claim):
        node.queuedTasks -= 1
        at(now + .milliseconds(300), on: node) { [unowned self] in
          withGate(node) { $0.leave(claim, at: now, into: &$1) }
        }
      }
    }
    feed(node, .reports(reports))
  }

  // MARK: Checks

  /// Whether the node would admit a task with this key now.
  func holds(_ node: Node, _ key: TaskKey) -> Bool {
    var gate = node.gate
    var effects: [HostGate.Effect] = []
    let claim = gate.enter(key, .task, Self.terms, at: now, into: &effects)
    return effects.contains(.resume(claim))
  }

  private func checkHolders() {
    for key in Self.keys {
      let holders = nodes.filter { holds($0, key) }
      let isExcused = holders.contains { $0.isMissed || $0.excusedKeys.contains(key) }
      for node in nodes where node.gate.hasValidLeases(at: now) { node.excusedKeys.remove(key) }
      for node in holders where isExcused { node.excusedKeys.insert(key) }
      if holders.count > 1, !isExcused { report("\(holders.map(\.name)) hold key \(key.hash)") }
    }
  }

  private func checkProbe(of node: Node, isActive: Bool) {
    guard let probe = node.probe.take() else { return }
    probe.then(isActive)
    guard isActive, let holder = node.claims["coordinator"].map({ coordinators[$0.epoch - 1] }) else { return }
    // A node that has stalled cannot know how late a poll came. To overlook an active coordinator would be worse.
    if node.frozenUntil > probe.start, holder.evadesProbes { return }
    // Timestamps have a resolution of a millisecond.
    if let since = holder.inactiveSince, since + .milliseconds(1) < probe.start {
      report("a probe of \(node.name) has found a coordinator that is inactive")
    }
  }

  private func report(_ violation: String) { violations.append("\((now - .zero).inSeconds) s: \(violation)") }
}
