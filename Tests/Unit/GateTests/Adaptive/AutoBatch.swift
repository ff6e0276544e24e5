import Clockwork
import Gate
import HTTP
import Messages

/// Simulates a batch that fetches pages from one site under an adaptive limit. Each task has three attempts, with a
/// backoff like the coordinator's. The tasks are spread over all nodes, as requests that are redirected to a site would
/// be.
final class AutoBatch {
  private static let attempts = 3
  private static let connections = 256
  /// The maximum number of tasks in progress at once.
  private static let window = 500

  private let world: GateWorld
  private let site: VirtualSite
  private let terms: Claim.Terms
  private let pages: Int
  private var submitted = 0
  private var connected = 0
  private var waitingForConnection: ArraySlice<() -> Void> = []
  /// When each page was fetched, in seconds.
  private(set) var successes: [Double] = []
  /// Pages that failed on all their attempts.
  private(set) var lost = 0
  /// Failed requests, including those that were retried.
  private(set) var errors = 0
  /// When the last task ended, in seconds.
  private(set) var seconds = 0.0

  /// Runs the batch until it ends, or for at most an hour of virtual time.
  init(_ pages: Int, at site: VirtualSite, limit: TaskLimit = TaskLimit(isAuto: true), timeout: Float = 30) {
    world = site.world
    self.site = site
    self.pages = pages
    terms = Claim.Terms(limit: limit, timeoutSeconds: timeout)
    for _ in 0..<min(pages, Self.window) { submitNext() }
    while successes.count + lost < pages, world.seconds < 3_600 { world.run(for: 1) }
  }

  var errorShare: Double { Double(errors) / Double(errors + successes.count) }

  func successes(in range: Range<Double>) -> Int { successes.count { range.contains($0) } }

  private func node(of page: Int) -> Int { page % world.nodes.count }

  private func submitNext() {
    guard submitted < pages else { return }
    submitted += 1
    attempt(submitted, number: 1)
  }

  private func attempt(_ page: Int, number: Int) {
    world.enter(GateWorld.host, .request, terms, on: node(of: page)) { [self] claim in
      connect { [self] in
        guard !site.refusesConnections() else {
          return world.after(0.001) { [self] in end(claim, .connectionFailed, of: page, number: number) }
        }
        world.start(claim, on: node(of: page)) { [self] in send(claim, of: page, number: number) }
      }
    }
  }

  private func connect(then: @escaping () -> Void) {
    connected += 1
    if connected <= Self.connections { then() } else { waitingForConnection.append(then) }
  }

  private func send(_ claim: Claim, of page: Int, number: Int) {
    let sentAt = world.now
    site.receive(page) { [self] response in
      guard let response else { return end(claim, .timedOut, of: page, number: number) }
      let advice = RetryAdvice(status: response.status, headers: response.headers, now: Timestamp(milliseconds: 0))
      if let delay = advice.delay {
        world.withGate(node(of: page)) {
          $0.pause(claim.key, until: world.now + delay, at: world.now, into: &$1)
        }
      }
      let outcome = HostOutcome.response(
        status: response.status, latency: world.now - sentAt, quotas: Quota.all(in: response.headers),
        check: HealthCheck(url: "\(page)", group: 0))
      end(claim, outcome, of: page, number: number)
    }
  }

  private func perform(_ check: HealthCheck, on node: Int) {
    world.enter(GateWorld.host, .request, Claim.Terms(limit: terms.limit, priority: 1), on: node) { [self] claim in
      world.start(claim, on: node) { [self] in
        site.receive(Int(check.url)!) { [self] response in
          let outcome = response.map { HostOutcome.response(status: $0.status, latency: .zero) } ?? .timedOut
          world.withGate(node) { $0.leave(claim, outcome, url: HealthCheck.identity, at: world.now, into: &$1) }
        }
      }
    }
  }

  private func end(_ claim: Claim, _ outcome: HostOutcome, of page: Int, number: Int) {
    // A failure is excused if the gate attributes it to a host outage. An excused failure does not use up an attempt.
    var isExcused = false
    world.withGate(node(of: page)) { isExcused = $0.leave(claim, outcome, url: UInt64(page), at: world.now, into: &$1) }
    connected -= 1
    waitingForConnection.popFirst()?()
    if case .response(200, _, _, _) = outcome {
      successes.append(world.seconds)
    } else {
      errors += 1
      let gate = world.nodes[node(of: page)].gate
      if isExcused, let check = gate.healthCheck(claim.key, after: UInt64(page), at: world.now) {
        perform(check, on: node(of: page))
      }
      if isExcused || number < Self.attempts {
        let backoff = Double.random(in: 0...0.5 * Double(number), using: &world.random)
        return world.after(backoff) { [self] in attempt(page, number: isExcused ? number : number + 1) }
      }
      lost += 1
    }
    seconds = world.seconds
    submitNext()
  }
}
