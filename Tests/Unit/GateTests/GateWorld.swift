import Clockwork
import Gate
import Messages
import Optimized

/// Gates and a lease table in virtual time. It records what reaches the host, and knows no rule of the limiter.
final class GateWorld {
  struct Arrival {
    let seconds: Double
    let node: Int
    let tag: Int
  }

  final class Node {
    var gate = HostGate()
    var session: LeaseTable.Session?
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
  private(set) var mostInFlight = 0
  private(set) var messages = 0
  var random: SplitMix64
  var timerLateness = 0.002
  var connectTime: () -> Double = { 0 }
  var responseTime: () -> Double = { 0.01 }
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

  /// Tasks with a key, each of which makes `steps` requests to the host.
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

  /// Requests that reach the host through redirects.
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
          mostInFlight = max(mostInFlight, inFlight)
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

  // MARK: Shells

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
      case .order(let session, let order): deliver(to: session) { [self] in $0.obey(order, at: now, into: &$1) }
      case .expired(let session): connect(session.node)
      case .wake(let due): schedule(due, on: nil) { [self] in withTable { $0.wake(at: now, into: &$1) } }
      }
    }
  }

  /// By node: how many sessions were opened, and which of them the node has seen.
  private lazy var opened = nodes.map { _ in 0 }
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
        (nodes[node].session, seen[node]) = (session, generation)
        withGate(node) { $0.resync(at: now, into: &$1) }
      }
    }
  }

  private func poll(_ node: Int) {
    send([], from: node)
    after(GateLimits.poll.inSeconds, on: node) { [self] in poll(node) }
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

  // MARK: What the host saw

  func count(_ range: Range<Double>, tag: Int? = nil) -> Double {
    Double(arrivals.count { range.contains($0.seconds) && $0.tag == tag ?? $0.tag })
  }

  func most(within window: Double, tag: Int? = nil) -> Double {
    let times = arrivals.filter { $0.tag == tag ?? $0.tag }.map(\.seconds)
    var (first, most) = (0, 0)
    for last in times.indices {
      while times[last] - times[first] >= window { first += 1 }
      most = max(most, last - first + 1)
    }
    return Double(most)
  }
}
