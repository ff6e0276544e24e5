import Clockwork
import Gate
import Messages
import Optimized

/// Simulates, in virtual time, each node's `HostGate` (its per-host limiter) and the coordinator's `LeaseTable` (which
/// grants nodes the right to use a host's limit). It records the requests that reach the host, and contains no limiter
/// logic itself. A `Claim` is a task's or request's entry in a gate.
final class GateWorld {
  struct Arrival {
    let seconds: Double
    let node: Int
    /// A label that the test chooses, to count groups of requests separately.
    let tag: Int
  }

  final class Node {
    var gate = HostGate()
    var session: LeaseTable.Session?
    /// The continuation of each claim that is waiting for the gate.
    var waiting: [Claim: () -> Void] = [:]
    var stalledUntil = Instant.zero
    var isConnected = true
  }

  static let host = TaskKey("host".utf8)
  private static let origin = Instant.zero + .seconds(100)

  let nodes: [Node]
  private(set) var table = LeaseTable()
  private(set) var now = origin
  private(set) var arrivals: [Arrival] = []
  private(set) var peakInFlight = 0
  /// The number of lease reports that nodes have sent to the coordinator.
  private(set) var messages = 0
  var random: SplitMix64
  /// The maximum random delay of a gate's timer, in seconds.
  var timerLateness = 0.002
  var connectTime: () -> Double = { 0 }
  var responseTime: () -> Double = { 0.01 }
  /// The one-way network latency between a node and the coordinator, in seconds.
  private let transit = 0.0003
  private var inFlight = 0
  private var events = EventQueue()

  init(nodes count: Int = 1, seed: UInt64 = 1) {
    nodes = (0..<count).map { _ in Node() }
    random = SplitMix64(seed: seed)
    restartCoordinator()
    for node in nodes.indices { poll(node) }
    run(for: 0.01)
  }

  var seconds: Double { (now - Self.origin).inSeconds }

  func after(_ seconds: Double, on node: Int? = nil, _ action: @escaping () -> Void) {
    schedule(now + Duration(secondsClamped: seconds), on: node, action)
  }

  private func schedule(_ due: Instant, on node: Int?, _ action: @escaping () -> Void) {
    guard let node else { return events.add(at: max(now, due), action) }
    events.add(at: max(now, due)) { [self] in
      if nodes[node].stalledUntil > now { schedule(nodes[node].stalledUntil, on: node, action) } else { action() }
    }
  }

  func run(for seconds: Double) {
    let end = now + Duration(secondsClamped: seconds)
    while let event = events.removeFirst(dueBy: end) {
      now = event.due
      event.action()
    }
    now = end
  }

  // MARK: Work

  /// Submits `count` tasks that are limited under `key`. Each task makes `steps` requests to the host.
  func submit(
    _ count: Int, _ limit: TaskLimit, on node: Int = 0, key: TaskKey = host, steps: Int = 1, priority: Int = 0,
    tag: Int = 0
  ) {
    let terms = Claim.Terms(limit: limit, priority: priority)
    for _ in 0..<count {
      enter(key, .task, terms, on: node) { [self] task in
        start(task, on: node) { [self] in
          request(terms, on: node, tag: tag, times: steps) { [self] in leave(task, on: node) }
        }
      }
    }
  }

  /// Sends `count` requests that reach the host through redirects, so they have no task claim.
  func redirect(_ count: Int, _ limit: TaskLimit, on node: Int, tag: Int = 0) {
    for _ in 0..<count { request(Claim.Terms(limit: limit), on: node, tag: tag, times: 1) {} }
  }

  private func request(_ terms: Claim.Terms, on node: Int, tag: Int, times: Int, then: @escaping () -> Void) {
    guard times > 0 else { return then() }
    enter(Self.host, .request, terms, on: node) { [self] claim in
      after(connectTime(), on: node) { [self] in
        start(claim, on: node) { [self] in
          arrivals.append(Arrival(seconds: seconds, node: node, tag: tag))
          inFlight += 1
          peakInFlight = max(peakInFlight, inFlight)
          let time = responseTime()
          after(time) { [self] in inFlight -= 1 }
          after(time, on: node) { [self] in
            leave(claim, on: node)
            request(terms, on: node, tag: tag, times: times - 1, then: then)
          }
        }
      }
    }
  }

  func enter(
    _ key: TaskKey, _ scope: Claim.Scope, _ terms: Claim.Terms, on node: Int, then: @escaping (Claim) -> Void
  ) {
    withGate(node) {
      let claim = $0.enter(key, scope, terms, at: now, into: &$1)
      nodes[node].waiting[claim] = { then(claim) }
    }
  }

  func start(_ claim: Claim, on node: Int, then: @escaping () -> Void) {
    nodes[node].waiting[claim] = then
    withGate(node) { $0.start(claim, at: now, into: &$1) }
  }

  private func leave(_ claim: Claim, on node: Int) { withGate(node) { $0.leave(claim, at: now, into: &$1) } }

  // MARK: Performing effects

  func withGate(_ node: Int, _ body: (inout HostGate, inout [HostGate.Effect]) -> Void) {
    var effects: [HostGate.Effect] = []
    body(&nodes[node].gate, &effects)
    for effect in effects {
      switch effect {
      case .resume(let claim): after(0, on: node, nodes[node].waiting.removeValue(forKey: claim)!)
      case .report(let report): send([report], from: node)
      case .wake(let due):
        let lateness = Duration(secondsClamped: .random(in: 0...timerLateness, using: &random))
        schedule(due + lateness, on: node) { [self] in withGate(node) { $0.wake(at: now, into: &$1) } }
      }
    }
  }

  func withTable(_ body: (inout LeaseTable, inout [LeaseTable.Effect]) -> Void) {
    var effects: [LeaseTable.Effect] = []
    body(&table, &effects)
    for effect in effects {
      switch effect {
      case .order(let session, let order): deliver(to: session) { [self] in $0.apply(order, at: now, into: &$1) }
      case .expired(let session): connect(session.node)
      case .wake(let due): schedule(due, on: nil) { [self] in withTable { $0.wake(at: now, into: &$1) } }
      }
    }
  }

  /// For each node, the number of sessions that the coordinator has opened.
  private lazy var opened = nodes.map { _ in 0 }
  /// For each node, the number of the latest session that the node has learned about.
  private lazy var seen = nodes.map { _ in 0 }

  func restartCoordinator() {
    table = LeaseTable()
    for node in nodes.indices { connect(node) }
    after(4 * transit) { [self] in withTable { $0.startGranting(at: now, into: &$1) } }
  }

  func connect(_ node: Int) {
    opened[node] += 1
    let generation = opened[node]
    withTable {
      let session = $0.open(node: node, at: now, into: &$1)
      after(transit, on: node) { [self] in
        guard nodes[node].isConnected else { return }
        nodes[node].session = session
        seen[node] = generation
        withGate(node) { $0.resync(at: now, into: &$1) }
      }
    }
  }

  private func poll(_ node: Int) {
    send([], from: node)
    after(GateLimits.pollTimeout.inSeconds, on: node) { [self] in poll(node) }
  }

  private func send(_ reports: ArraySlice<LeaseReport>, from node: Int) {
    guard let session = nodes[node].session, nodes[node].isConnected else { return }
    messages += reports.count
    after(transit) { [self, sent = now, generation = seen[node]] in
      guard generation == opened[node] else { return }
      deliver(to: session) { [self] in $0.renew(from: sent, at: now, into: &$1) }
      withTable { $0.receive(reports, from: session, at: now, into: &$1) }
    }
  }

  private func deliver(
    to session: LeaseTable.Session, _ body: @escaping (inout HostGate, inout [HostGate.Effect]) -> Void
  ) {
    after(transit, on: session.node) { [self] in
      if nodes[session.node].session == session, nodes[session.node].isConnected { withGate(session.node, body) }
    }
  }

  // MARK: Requests that reached the host

  func count(_ range: Range<Double>, tag: Int? = nil) -> Double {
    Double(arrivals.count { range.contains($0.seconds) && $0.tag == tag ?? $0.tag })
  }

  /// Returns the highest number of arrivals in any period of `window` seconds.
  func peakCount(within window: Double, tag: Int? = nil) -> Double {
    let times = arrivals.filter { $0.tag == tag ?? $0.tag }.map(\.seconds)
    var first = 0
    var most = 0
    for last in times.indices {
      while times[last] - times[first] >= window { first += 1 }
      most = max(most, last - first + 1)
    }
    return Double(most)
  }
}
