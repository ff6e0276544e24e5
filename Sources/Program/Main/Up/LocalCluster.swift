import Clockwork
import Glibc
import JSON
import Loop
import Messages
import Net
import Role

/// The local cluster of `ignareo up`: a coordinator and nodes (its members), each in a child process, joined through
/// gossip.
///
/// The coordinator starts first, because the nodes join through it. It stops last, so that it stores the results of
/// the nodes' last tasks.
///
/// Guarded by: the loop's thread.
final class LocalCluster: @unchecked Sendable {
  struct Plan: Sendable {
    var nodes = 3
    var httpPort = 55555
    var dataDirectory = "ignareo-data"
    /// Flags that are passed unchanged to every member, such as `--log-level`.
    var sharedFlags: [String] = []
    var drainTimeout: Duration?
  }

  /// The time that a member gets after `--drain-timeout` to stop its tasks and leave the cluster, before it is killed.
  private static let graceAfterDrain = Duration.seconds(20)
  /// How often the draining nodes are asked what they wait for.
  private static let drainPollInterval = Duration.milliseconds(500)
  /// How long to wait for the coordinator to discover all nodes.
  private static let discoveryTimeout = Duration.seconds(10)

  private let plan: Plan
  private let loop: EventLoop
  private var coordinator: MemberProcess?
  private var nodes: [MemberProcess] = []
  /// Distinguishes a first stop signal from a duplicate of it and from a deliberate second one.
  private var signals = StopSignals()
  /// Set by the first signal, which starts a graceful shutdown.
  private var mustStop = false
  /// Set by a second signal, which kills the members without waiting for them to drain.
  private var mustStopAtOnce = false
  /// The suspended `waitForChange` call, if any.
  private var waiter: UnsafeContinuation<Void, Never>?
  /// Whether a child has changed state or a signal has arrived since `waitForChange` last returned.
  private var hasChanged = false

  init(_ plan: Plan, on loop: EventLoop) {
    self.plan = plan
    self.loop = loop
  }

  /// Runs the cluster until a signal stops it, or until the coordinator or the last node exits.
  func run() async -> ExitCode {
    do {
      let signals = try Signals([SIGINT, SIGTERM], on: loop) { [unowned self] in received($0) }
      defer { signals.close() }
      return try await runUntilStopped()
    } catch {
      Terminal.say("ignareo up: \(error)")
      return .failed
    }
  }

  private func runUntilStopped() async throws -> ExitCode {
    var status = ExitCode.success
    do {
      try await start()
      try await watch()
    } catch let failure as Failure {
      Terminal.say("ignareo up: \(failure)")
      status = .failed
    }
    let reporting = loop.spawn { [self] in try await reportDrain() }
    await stop(nodes)
    reporting.cancel()
    await stop(coordinator.map { [$0] } ?? [])
    return mustStopAtOnce ? .interrupted : status
  }

  // MARK: Start

  /// Fails early if the HTTP port is in use. A running cluster would occupy both the port and the data directory, and
  /// separate errors would make the user fix one only to hit the other.
  private func checkPortIsFree() async throws(Failure) {
    guard plan.httpPort != 0 else { return }
    let http = HTTPClient(loop: loop)
    defer { http.close() }
    var request = HTTPClientRequest("http://127.0.0.1:\(plan.httpPort)/healthz")
    request.timeout = .seconds(1)
    guard (try? await http.fetch(request)) != nil else { return }
    throw Failure(
      "a cluster or another program is already listening at http://127.0.0.1:\(plan.httpPort): `ignareo nodes` shows a "
        + "cluster. Stop it first, or start a second cluster with --http-port 0 --data ANOTHER-DIR")
  }

  private func start() async throws {
    try await checkPortIsFree()
    Terminal.say(UpMessages.announcement(nodes: plan.nodes, data: plan.dataDirectory))
    let coordinator = try startChild(
      "coordinator", ["--http", "127.0.0.1:\(plan.httpPort)", "--data", plan.dataDirectory])
    self.coordinator = coordinator
    guard let contact = try await waitUntilReady([coordinator]).first else { return }
    for number in 1...plan.nodes {
      nodes.append(try startChild("node", number: number, ["--http", "127.0.0.1:0", "--join", contact.gossip]))
    }
    let members = try await waitUntilReady(nodes)
    await waitForNodeDiscovery(at: contact)
    guard !mustStop else { return }
    StandardOutput.write(Array(UpMessages.readyLine(coordinator: contact, nodes: members).utf8)) {}
    Terminal.say(UpMessages.greeting(coordinator: contact, nodes: members.count))
  }

  /// Starts a member as a child process. `role` is its subcommand, `coordinator` or `node`.
  private func startChild(_ role: String, number: Int? = nil, _ arguments: [String]) throws(Failure) -> MemberProcess {
    let name = number.map { "\(role)-\($0)" } ?? role
    // Set every per-member option explicitly, because flags override the inherited environment variables.
    let memberFlags = [
      "--name", name, "--gossip", "127.0.0.1:0", "--advertise", "127.0.0.1", "--advertise-http", "127.0.0.1",
      "--profile", "local",
    ]
    return try MemberProcess(name, arguments: [role] + memberFlags + arguments + plan.sharedFlags, on: loop) {
      [unowned self] in
      notifyChange()
    }
  }

  /// Waits until all children have reported that they are ready. Returns an empty array if a stop is requested first.
  ///
  /// - Throws: `Failure` if a child exits before it is ready.
  private func waitUntilReady(_ children: [MemberProcess]) async throws(Failure) -> [ReadyMember] {
    while !mustStop {
      var members: [ReadyMember] = []
      for child in children {
        switch child.state {
        case .ready(let member): members.append(member)
        case .ended(let how): throw Failure("\(child.name) \(how) before it was ready; see its output above")
        case .starting: break
        }
      }
      if members.count == children.count { return members }
      await waitForChange()
    }
    return []
  }

  /// Waits until the coordinator knows each node's capacity, so that the first batch is spread over all nodes. Local
  /// gossip takes milliseconds. If the wait times out, the cluster is reported as ready anyway.
  private func waitForNodeDiscovery(at coordinator: ReadyMember) async {
    let http = HTTPClient(loop: loop)
    defer { http.close() }
    let client = ClusterClient(http, base: "http://\(coordinator.http)").withoutWaiting
    let deadline = MonotonicClock.now + Self.discoveryTimeout
    while !mustStop, MonotonicClock.now < deadline, !nodes.contains(where: \.hasEnded) {
      if let response = try? await client.fetchJSON("/nodes"), UpMessages.countReady(response) >= nodes.count { return }
      try? await loop.sleep(for: .milliseconds(20))
    }
  }

  // MARK: Monitoring and stopping

  /// Monitors the children, and returns when a stop is requested.
  ///
  /// - Throws: `Failure` if the coordinator or the last node exits unexpectedly.
  private func watch() async throws(Failure) {
    var reported: Set<pid_t> = []
    while !mustStop {
      if let coordinator, case .ended(let how) = coordinator.state {
        throw Failure("the coordinator (pid \(coordinator.pid)) \(how): stopping the nodes")
      }
      for node in nodes where !reported.contains(node.pid) {
        guard case .ended(let how) = node.state else { continue }
        reported.insert(node.pid)
        let runningCount = nodes.count { !$0.hasEnded }
        if runningCount == 0 { throw Failure("\(node.name) (pid \(node.pid)) \(how), and no node is left: stopping") }
        Terminal.say(
          "ignareo up: \(node.name) (pid \(node.pid)) \(how); \(Quantity.counted(runningCount, "node")) left")
      }
      await waitForChange()
    }
  }

  /// Asks the children to drain, and waits until they exit. Kills them after a second signal, or if they overrun
  /// `--drain-timeout`.
  private func stop(_ children: [MemberProcess]) async {
    for child in children { child.send(SIGTERM) }
    let timer = plan.drainTimeout.map {
      loop.schedule(after: $0 + Self.graceAfterDrain) { for child in children { child.send(SIGKILL) } }
    }
    defer { timer?.cancel() }
    while children.contains(where: { !$0.hasEnded }) {
      if mustStopAtOnce { for child in children { child.send(SIGKILL) } }
      await waitForChange()
    }
  }

  /// Says what the draining nodes wait for, until the calling task is cancelled.
  private func reportDrain() async throws {
    let http = HTTPClient(loop: loop)
    defer { http.close() }
    var throttle = DrainWait.Throttle()
    while true {
      try await loop.sleep(for: Self.drainPollInterval)
      var waits: [DrainWait] = []
      for process in nodes {
        guard case .ready(let node) = process.state else { continue }
        let status = try? await ClusterClient(http, base: "http://\(node.http)").withoutWaiting.fetchJSON("/status")
        if let wait = DrainWait(status?[DrainWait.name]) { waits.append(wait) }
        // An idle node would keep its results for a coordinator that has died, and that this command does not restart.
        let isIdle = status?["draining"]?.bool == true && status?["running"]?.int == 0 && status?["queued"]?.int == 0
        if isIdle, coordinator?.hasEnded == true { process.send(SIGTERM) }
      }
      guard let until = waits.map(\.until).max(),
        case let wait = DrainWait(tasks: waits.reduce(0) { $0 + $1.tasks }, until: until),
        throttle.admits(wait, at: loop.now)
      else { continue }
      Terminal.say("ignareo up: \(wait.text); \(DrainWait.secondSignalWarning)")
    }
  }

  // MARK: Events

  private func received(_ signal: Int32) {
    switch signals.record(at: loop.now) {
    case .stop:
      mustStop = true
      Terminal.say("ignareo up: draining; a second signal stops immediately")
    case .ignore: break
    case .exitImmediately: mustStopAtOnce = true
    }
    notifyChange()
  }

  private func notifyChange() {
    hasChanged = true
    guard let waiter else { return }
    self.waiter = nil
    waiter.resume()
  }

  /// Suspends until a child changes state or a signal arrives. Returns immediately if that has happened since the last
  /// call, so that no event is lost when the loop runs between the caller's check of the children and this wait.
  private func waitForChange() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      if hasChanged { continuation.resume() } else { waiter = continuation }
    }
    hasChanged = false
  }
}
