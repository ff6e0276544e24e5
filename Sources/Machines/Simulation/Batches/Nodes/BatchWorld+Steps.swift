import Batch
import Clockwork
import Gate
import Messages

/// Advances a run (a simulated attempt) step by step, as `TaskPass`, `HopPermit` and the HTTP client do on a real node.
///
/// The node's gate enforces rate and concurrency limits per key (such as a host). A task or request passes the gate in
/// two steps: admission, which gives it a concurrency slot, and then permission to start under the rate limit. A ticket
/// tracks this progress, and its claim is the gate's entry for the task or request.
///
/// A run "acts" when it has an external side effect. A task's `route` lists the host of each of its requests.
/// `run.holdReason` is the reason that the node reports for the run's current wait. `fault` is a bug that a test has
/// injected on purpose.
extension BatchWorld {
  /// Priority increase that puts the follow-up requests of running tasks ahead of all tasks that have sent nothing yet.
  private static let runningBoost = 1_000
  /// The maximum duration of a DNS lookup that the random fault `.lookups` slows down.
  private static let maxLookupDelay = Duration.seconds(3)
  private static let transitToHost = Duration.milliseconds(1)...Duration.milliseconds(5)

  /// Takes steps until the attempt has to wait.
  mutating func proceed(_ run: VirtualRun) {
    guard now >= nodes[run.node].stalledUntil else { return resume(run, after: .zero) }
    while takeStep(run) {}
  }

  /// Schedules the run's next step on its node's event loop.
  mutating func resume(_ run: VirtualRun, after delay: Duration) {
    plan(.proceeds(run: run.number), on: run.node, at: now + delay)
  }

  /// Resumes a run that was waiting at the gate. `time` is when the gate granted the admission or start.
  mutating func granted(_ run: VirtualRun, at time: Instant) {
    if run.taskTicket?.isStarting == true { run.taskTicket?.startGrantedAt = time }
    if run.requestTicket?.isStarting == true { run.requestTicket?.startGrantedAt = time }
    proceed(run)
  }

  /// Performs the run's next step.
  ///
  /// - Returns: whether the following step can run immediately.
  private mutating func takeStep(_ run: VirtualRun) -> Bool {
    switch run.step {
    case .admitTask:
      run.step = .takeProcess
      run.holdReason = .limit
      return run.task.traits.key.map { admit(run, $0, .task, into: \.taskTicket) } ?? true
    case .takeProcess:
      run.step = run.task.route.isEmpty ? .work : .admitRequest
      run.holdReason = .capacity
      return nodes[run.node].slots.acquire(.process(type: run.task.type), for: run.number)
    case .admitRequest: return admitRequest(run)
    case .resolve:
      run.step = .takeConnection
      run.holdReason = .dns
      guard happens(.lookups) else { return true }
      resume(run, after: generator.jitter(upTo: Self.maxLookupDelay))
    case .takeConnection:
      run.step = .connect
      run.holdReason = .connection
      return nodes[run.node].slots.acquire(.connection(host: run.host), for: run.number)
    case .connect: return connect(run)
    case .start: if start(run, \.taskTicket), start(run, \.requestTicket) { send(run) }
    case .receive:
      receive(run)
      return true
    case .work: if start(run, \.taskTicket) { work(run) }
    case .finish: finish(run)
    }
    return false
  }

  // MARK: The gate

  /// Requests admission at the gate and stores the ticket in the run. Returns whether the run may continue immediately.
  private mutating func admit(
    _ run: VirtualRun, _ key: TaskKey, _ scope: Claim.Scope,
    into ticket: ReferenceWritableKeyPath<VirtualRun, VirtualRun.Ticket?>
  ) -> Bool {
    guard let limit = run.task.limit else { return true }
    if fault == .ignoresRedirects, run.responseCount > 0 { return true }
    let priority = run.task.priority + (run.responseCount > 0 ? Self.runningBoost : 0)
    let terms = Claim.Terms(limit: limit, priority: priority, order: run.number)
    let (claim, isGranted) = withGate(of: run.owner, on: run.node) {
      $0.enter(key, scope, terms, for: run.number, at: $1)
    }
    run[keyPath: ticket] = VirtualRun.Ticket(claim: claim)
    return isGranted
  }

  /// Returns whether the run may act immediately.
  ///
  /// A lagging event loop could collect several permissions to start and then send the requests in a burst. So a
  /// permission is valid only briefly, and a run whose permission has expired requests a new one.
  private mutating func start(_ run: VirtualRun, _ path: ReferenceWritableKeyPath<VirtualRun, VirtualRun.Ticket?>)
    -> Bool
  {
    guard var ticket = run[keyPath: path], !ticket.hasStarted, let limit = run.task.limit else { return true }
    defer { run[keyPath: path] = ticket }
    let validity = HostGate.startValidity(limit)
    // No permission is needed unless there is a rate limit (which makes `validity` non-nil), or the ticket is for a
    // request with an adaptive limit (`isAuto`). The planted bug `startsUnchecked` skips the permission too.
    ticket.hasStarted =
      fault == .startsUnchecked || validity == nil && !(limit.isAuto && ticket.claim.scope == .request)
    // Use an earlier permission unless it has expired. The validity doubles each time, so that a loop that always lags
    // still makes progress.
    if let grantedAt = ticket.startGrantedAt.take() {
      ticket.hasStarted = validity.map { now - grantedAt <= $0 * ticket.validityFactor } ?? true
      ticket.validityFactor *= 2
    }
    if !ticket.hasStarted {
      ticket.hasStarted = withGate(of: run.owner, on: run.node) { $0.start(ticket.claim, for: run.number, at: $1) }
    }
    ticket.isStarting = !ticket.hasStarted
    return ticket.hasStarted
  }

  /// The remaining time of a `Retry-After` pause that delays the run's first request, or nil if there is none.
  private func remainingPause(_ run: VirtualRun) -> Duration? {
    guard !run.hasBegun, let key = run.task.traits.key, fault != .ignoresRetryAfter,
      let end = nodes[run.node].gates[run.owner]?.pausedUntil(key), end > now
    else { return nil }
    return end - now
  }

  // MARK: Requests

  /// Requests admission for the run's next request, after waiting out any `Retry-After` pause. Returns whether the run
  /// may continue immediately.
  private mutating func admitRequest(_ run: VirtualRun) -> Bool {
    if let pause = remainingPause(run) {
      run.holdReason = .backoff
      resume(run, after: pause)
      return false
    }
    run.step = .resolve
    run.holdReason = .limit
    guard run.task.hasHostKey else { return true }
    return admit(run, TaskKey(VirtualTask.name(ofHost: run.host).utf8), .request, into: \.requestTicket)
  }

  /// Handles a request that has obtained its connection. The first connection begins the attempt. If a `Retry-After`
  /// pause has started in the meantime, the run releases the connection and requests admission again.
  ///
  /// - Returns: whether the following step can run immediately.
  private mutating func connect(_ run: VirtualRun) -> Bool {
    guard remainingPause(run) == nil else {
      endRequest(of: run, .abandoned)
      run.step = .admitRequest
      return true
    }
    if !run.hasBegun { begin(run) }
    // An attempt that is to fail without a side effect never sends its request.
    guard run.ending?.acts == true else {
      run.step = .finish
      resume(run, after: run.serviceTime)
      return false
    }
    run.step = .start
    return true
  }

  /// Sends the current request, and schedules its arrival at the host and the host's response.
  private mutating func send(_ run: VirtualRun) {
    run.step = .receive
    run.hasActed = true
    let transit = generator.duration(in: Self.transitToHost)
    eventQueue.plan(.reachesHost(run), at: now + transit)
    eventQueue.plan(.leavesHost(run), at: now + transit + run.serviceTime)
  }

  mutating func reachHost(_ run: VirtualRun) {
    // A request also arrives if its attempt was canceled in transit, in which case `isOpen` is false.
    let isOpen = nodes[run.node].runs[run.number] != nil
    if run.responseCount == 0 { checkers.arrivals.taskArrived(run, isOpen: isOpen, at: now) }
    checkers.arrivals.requestArrived(run, isOpen: isOpen, at: now)
  }

  mutating func leaveHost(_ run: VirtualRun) {
    checkers.arrivals.responded(to: run)
    if nodes[run.node].runs[run.number] != nil { proceed(run) }
  }

  /// Handles the response to the current request, or its timeout.
  private mutating func receive(_ run: VirtualRun) {
    if case .hang(var error) = run.ending {
      error.isExcused = endRequest(of: run, .timedOut)
      run.ending = .hang(error)
      run.step = .finish
      return
    }
    let isLast = run.responseCount == run.task.route.count - 1
    // Pause the key before releasing the request's slot. Otherwise the next request would start despite `Retry-After`.
    if isLast, case .error(let error) = run.ending, let length = error.retryAfter, let key = run.task.traits.key {
      withGate(of: run.owner, on: run.node) { $0.pause(key, until: $1 + length, at: $1) }
      checkers.retryAfters.received(by: run, life: nodes[run.node].life, until: now + length)
    }
    endRequest(of: run, .response(status: 200, latency: run.serviceTime, quotas: []))
    if isLast {
      run.step = .finish
    } else {
      run.step = .admitRequest
      run.responseCount = run.responseCount + 1
    }
  }

  /// Runs a task that makes no requests. Its side effect, if any, happens at a random time during the run.
  private mutating func work(_ run: VirtualRun) {
    begin(run)
    run.step = .finish
    checkers.arrivals.taskArrived(run, isOpen: true, at: now)
    if run.ending?.acts == true {
      plan(.acts(run: run.number), on: run.node, at: now + generator.jitter(upTo: run.serviceTime))
    }
    resume(run, after: run.serviceTime)
  }

  // MARK: Releasing resources

  /// Frees everything that an attempt holds or waits for, at whatever step it ends.
  mutating func releaseSlots(of run: VirtualRun) {
    if !run.task.route.isEmpty { endRequest(of: run, .abandoned) }
    release(.process(type: run.task.type), of: run)
    if let ticket = run.taskTicket.take() { leave(ticket, of: run, .abandoned) }
  }

  /// Releases the connection and the ticket of the current request.
  ///
  /// - Returns: whether the gate attributes the failure to an outage of the host, so that it does not count against the
  ///   task's attempts.
  @discardableResult
  private mutating func endRequest(of run: VirtualRun, _ outcome: HostOutcome) -> Bool {
    release(.connection(host: run.host), of: run)
    return run.requestTicket.take().map { leave($0, of: run, outcome) } ?? false
  }

  /// Releases the ticket's claim at the gate, and returns whether the gate attributes the failure to a host outage.
  @discardableResult
  private mutating func leave(_ ticket: VirtualRun.Ticket, of run: VirtualRun, _ outcome: HostOutcome) -> Bool {
    withGate(of: run.owner, on: run.node) { $0.leave(ticket.claim, outcome, url: run.index, at: $1) }
  }

  /// Releases a worker process or connection, and resumes the next run that waits for it.
  private mutating func release(_ slot: VirtualSlots.Kind, of run: VirtualRun) {
    if let next = nodes[run.node].slots.release(slot, of: run.number) {
      plan(.proceeds(run: next), on: run.node, at: now)
    }
  }
}
