import Clockwork
import Gate
import HTTP
import Messages
import Seeds
import Testing

struct LeaseProtocolTests {
  @Test(arguments: Seeds.of(UInt64(1)...600)) func promisesHoldUnderRandomFaults(seed: UInt64) throws {
    let world = LeaseWorld(nodes: 3, seed: seed)
    world.faultRate = [0, 0.02, 0.1, 0.2][Int(seed % 4)]
    for step in 0..<120 {
      for node in world.nodes { world.submit(LeaseWorld.keys.randomElement(using: &world.random)!, to: node) }
      world.injectFault(step)
      world.run(for: .random(in: 0...1, using: &world.random))
    }
    world.recover()
    try #require(world.violations == [])
    for node in world.nodes {
      #expect(node.queuedTasks == 0)
      #expect(node.expectedOverrides.allSatisfy { node.overrides[$0.key] ?? 0 >= $0.value })
    }
    for replaced in world.coordinators.dropLast() { #expect(!replaced.isAlive) }
    #expect(world.probeAll() == [true, true, true])
  }

  @Test(arguments: [false, true]) func probeFindsNoCoordinatorThatIsFrozenOrEvadesIt(evades: Bool) {
    let world = LeaseWorld(nodes: 2, seed: 1)
    world.run(for: 1)
    #expect(world.probeAll() == [true, true])
    world.suspend(world.coordinator, for: 30, evades: evades)
    for _ in 0..<10 { #expect(world.probeAll() == [false, false]) }
    world.run(for: 15)
    #expect(world.probeAll() == [true, true])
  }

  @Test func coordinatorThatEvadesProbesStillRenewsLeases() {
    let world = LeaseWorld(nodes: 1, seed: 1)
    world.suspend(world.coordinator, for: 200, evades: true)
    world.run(for: 150)
    #expect(world.nodes[0].gate.hasValidLeases(at: world.now + .seconds(45)))
  }

  @Test func probeFailsAtOnceIfTheCoordinatorHasClosedItsConnection() {
    let world = LeaseWorld(nodes: 1, seed: 1)
    world.run(for: 1)
    world.stop(world.coordinator)
    var result: Bool?
    world.probe(world.nodes[0]) { result = $0 }
    world.run(for: 0)
    #expect(result == false)
  }

  @Test(arguments: [false, true]) func adoptionWaitsForASilentNodeUpToFiveSeconds(isSilent: Bool) {
    let world = LeaseWorld(nodes: 2, seed: 1)
    if isSilent { world.nodes[1].frozenUntil = world.now + .seconds(60) }
    world.submit(LeaseWorld.keys[0], to: world.nodes[0])
    world.run(for: isSilent ? 4.9 : 0)
    #expect(world.nodes[0].queuedTasks == 1)
    world.run(for: 0.2)
    #expect(world.nodes[0].queuedTasks == 0)
  }

  /// A node has one session with each coordinator, so two links to it would end each other's sessions.
  @Test func nodeAtTheAddressOfADeadOneKeepsItsSession() {
    let world = LeaseWorld(nodes: 1, seed: 1)
    world.run(for: 1)
    let dead = world.nodes[0]
    world.stop(dead)
    world.startNode("new", at: dead.authority)
    var sessions: Set<Int> = []
    var polledNames: Set<String> = []
    world.onPoll = {
      sessions.insert($0.message.session)
      polledNames.insert($0.node)
    }
    for _ in 0..<20 {
      // Gossip is slow to notice the death, and the new process responds to load polls for both names.
      world.feed(world.coordinator, .nodeSeen(dead.name, at: dead.authority))
      world.submit(LeaseWorld.keys[0], to: world.nodes[0])
      world.run(for: 0.5)
    }
    #expect(sessions.count <= 4 && world.nodes[0].queuedTasks == 0)
    #expect(polledNames.contains("new"))
  }

  @Test func nodeAtTheAddressOfADeadOneIsPolledAtOnceAndByItsOwnName() {
    let world = LeaseWorld(nodes: 1, seed: 1)
    let dead = world.nodes[0]
    world.stop(dead)
    for _ in 0..<40 {
      world.feed(world.coordinator, .nodeSeen(dead.name, at: dead.authority))
      world.run(for: 0.1)
    }
    world.startNode("new", at: dead.authority)
    var names: [String] = []
    world.onPoll = { names.append($0.node) }
    for name in [dead.name, "new", dead.name] {
      world.feed(world.coordinator, .nodeSeen(name, at: dead.authority))
    }
    world.run(for: 0)
    #expect(names == ["new"])
  }

  @Test(arguments: [false, true])
  func leasesOfANodeThatHasLeftAreFreeOnceAnotherProcessHasItsAddress(lostAPollLongAgo: Bool) {
    let world = LeaseWorld(nodes: 2, seed: 1)
    if lostAPollLongAgo {
      world.nodes[0].frozenUntil = world.now + .seconds(11)
      world.run(for: 1_000)
    }
    let gone = world.leaveWithLease()
    world.stop(gone)
    world.startNode("stranger", at: gone.authority)
    world.hide(world.nodes[1], for: 100)
    world.submit(LeaseWorld.keys[0], to: world.nodes[0])
    world.run(for: 0.3)
    #expect(world.nodes[0].queuedTasks == 0)
    // The address may be a second one of a member, whose session a first poll would end.
    #expect(world.nodes[1].gate.hasValidLeases(at: world.now) == false)
  }

  @Test func latePollDoesNotFreeTheLeasesOfANodeThatHasLeft() throws {
    let world = LeaseWorld(nodes: 2, seed: 1)
    var polls: [LeasePoll] = []
    world.onPoll = { if $0.node == "n0" { polls.append($0) } }
    world.nodes[0].frozenUntil = world.now + .seconds(11)
    world.run(for: 12)
    let gone = world.leaveWithLease()
    let late = try #require(polls.first)
    world.feed(gone, .poll(LeaseWorld.Connection(late, from: world.coordinator), late.message))
    world.submit(LeaseWorld.keys[0], to: world.nodes[1])
    world.run(for: 70)
    #expect(world.violations == [] && world.nodes[1].queuedTasks == 0)
  }

  @Test func replacedCoordinatorLearnsOfItsSuccessor() {
    let world = LeaseWorld(nodes: 1, seed: 1)
    world.run(for: 1)
    world.startCoordinator()
    world.run(for: 0.2)
    #expect(world.coordinators.map(\.successor?.epoch) == [2, nil])
  }

  /// A late first poll would otherwise start the same session on a second process, or twice on one, and the sides
  /// would disagree for good about which orders have arrived.
  @Test func everyFirstPollHasItsOwnSession() {
    let world = LeaseWorld(nodes: 1, seed: 1)
    var sessions: [Int] = []
    world.onPoll = { if $0.message.nodeTimestamp == 0 { sessions.append($0.message.session) } }
    world.nodes[0].frozenUntil = world.now + .seconds(25)
    world.change("batch")
    world.submit(LeaseWorld.keys[0], to: world.nodes[0])
    world.run(for: 26)
    #expect(sessions.count >= 3 && Set(sessions).count == sessions.count)
    #expect(world.nodes[0].queuedTasks == 0 && world.nodes[0].overrides == ["batch": 1])
  }

  @Test func failingPollsBackOffAndAreReportedOnce() {
    var broker = BrokerMachine(seed: 1)
    var now = Instant.zero
    var inputs = [BrokerMachine.Input.nodeSeen("a", at: Authority(host: "a", port: 1))]
    var times: [Double] = []
    var causes: [String] = []
    var wakeup = Instant.zero
    for _ in 0..<100 where times.count < 12 {
      if inputs.isEmpty { now = wakeup }
      var effects: [BrokerMachine.Effect] = []
      broker.handle(inputs.popLast() ?? .wake, at: now, into: &effects)
      for effect in effects {
        switch effect {
        case .send(let poll):
          times.append((now - .zero).inMilliseconds)
          inputs = [.pollEnded(poll, .failure("no route", isRefused: false))]
        case .wake(let due): wakeup = due
        case .failing(_, let cause): causes.append(cause)
        default: break
        }
      }
    }
    #expect(zip(times.dropFirst(), times).map(-) == [50, 100, 200, 400, 800] + repeatElement(1_000, count: 6))
    #expect(causes == ["no route"])
  }

  @Test(arguments: [63, 64]) func manyOrdersAreAcknowledgedAtOnce(count: Int) {
    var session = SessionMachine<Int>()
    var message = LeaseMessage(session: 1)
    message.orders = (0..<count).map { .recall(TaskKey(hash: UInt64($0))) }
    var effects: [SessionMachine<Int>.Effect] = []
    session.handle(.poll(1, message), at: .zero, into: &effects)
    session.handle(.reports([]), at: .zero, into: &effects)
    #expect((session.heldPoll == nil) == (count == 64))
  }
}

extension LeaseWorld {
  fileprivate func injectFault(_ step: Int) {
    let node = nodes.randomElement(using: &random)!
    let seconds = [0.5, 3, 12, 80].randomElement(using: &random)!
    switch Int.random(in: 0..<60, using: &random) {
    case 0:
      stop(coordinator)
      startCoordinator()
    case 1: startCoordinator()
    case 2: suspend(coordinator, for: seconds, evades: false)
    case 3, 4: suspend(coordinator, for: seconds, evades: true)
    case 5: node.frozenUntil = max(node.frozenUntil, now + .seconds(seconds))
    case 6: node.partitionedUntil = max(node.partitionedUntil, now + .seconds(seconds))
    case 7, 8: hide(node, for: seconds)
    case 9, 10:
      stop(node)
      startNode(node.name, at: node.authority)
    case 11:
      stop(node)
      if Bool.random(using: &random) { silentAddresses.insert(node.authority) }
      startNode(node.name, at: Authority(host: "moved\(step)", port: 1))
    case 12:
      stop(node)
      startNode("renamed\(step)", at: node.authority)
    case 20..<30: change("batch\(Int.random(in: 0..<6, using: &random))")
    case 30..<50: probe(node)
    default: break
    }
  }

  /// Freezes the coordinator, or makes it evade probes.
  func suspend(_ coordinator: Coordinator, for seconds: Double, evades: Bool) {
    guard coordinator.inactiveSince == nil else { return }
    coordinator.inactiveSince = now
    // Scheduled first, so that it precedes what the coordinator does when it resumes.
    at(now + .seconds(seconds)) {
      coordinator.evadesProbes = false
      if coordinator.isAlive { coordinator.inactiveSince = nil }
    }
    if evades { coordinator.evadesProbes = true } else { coordinator.frozenUntil = now + .seconds(seconds) }
  }

  /// Makes gossip declare the first node dead, while it keeps running and holds the first key.
  fileprivate func leaveWithLease() -> Node {
    run(for: 1)
    hide(nodes[0], for: 100)
    run(for: 2)
    submit(Self.keys[0], to: nodes[0])
    run(for: 0.1)
    #expect(holds(nodes[0], Self.keys[0]))
    return nodes[0]
  }

  /// Ends the network's faults, and waits until all others have ended and all leases of lost nodes have expired.
  fileprivate func recover() {
    faultRate = 0
    run(for: 80 + 15 + 66 + 10)
  }

  /// Returns the results of a probe on each node.
  func probeAll() -> [Bool] {
    var results: [Bool] = []
    for node in nodes { probe(node) { results.append($0) } }
    run(for: 2.1)
    return results
  }
}
