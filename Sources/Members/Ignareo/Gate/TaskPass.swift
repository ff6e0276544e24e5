internal import Clockwork
internal import Fetch
internal import Gate
internal import HTTP
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// Takes one attempt of a shard's task, and each of its HTTP requests (hops), through the gate, the node's rate and
/// concurrency limiter.
///
/// Limits apply per key, which is a host or a custom string. The task and each hop get a `GateTicket`, which passes in
/// two steps: admission to a concurrency slot, and then the start. An adaptive limit also detects host outages, for
/// which it may ask for a health check (a request for a URL that worked earlier).
///
/// Guarded by: the thread of the attempt's loop. The pool's loop reads only `holdReason`.
final class TaskPass: RequestGate, @unchecked Sendable {
  /// The priority increase that puts the requests of running tasks ahead of those of any task that has not sent a
  /// request yet.
  static let runningBoost = 1_000
  private static let reasons = HoldReason.allCases

  /// The task's own rate-limit key, limit and priority.
  let task: TaskPolicy
  private let loop: EventLoop
  /// The queue position among tasks of equal priority. Lower values go first.
  private let order: Int
  /// Identifies the batch.
  let group: Int
  /// Identifies the task, and is the same for all of its attempts.
  let identity: UInt64
  private let timeoutSeconds: Float
  /// Whether the task's requests are safe to repeat. Always false for a flow (a multi-request task), whose requests
  /// depend on each other.
  private let hasRepeatableRequests: Bool
  /// Whether the task has more than one attempt. If not, its request must never be sent twice, even if it is a GET.
  private let allowsRetries: Bool
  /// The current request as a potential health check. Nil unless the request is safe to repeat.
  private var healthCheckCandidate: HealthCheck?
  /// Whether the current request is for a page of a paginated listing, which may advance a cursor on the server.
  private var isListingPage = false
  /// The gate, and the limits and priority that apply to the task's batch. A user may change them while the task runs.
  private var policy: ShardPolicy
  /// The task's own ticket. Nil if the task has no key or has left the gate.
  private var ticket: GateTicket?
  /// The tickets of the task's unfinished requests.
  @exclusivity(unchecked) private var hops = TicketSet()
  /// Whether the gate has granted the task's start. The attempt begins (`noteBegun`) later, once it also has a
  /// connection or worker process.
  private var hasStarted = false
  private var hasLeftGate = false
  private var hasSentRequest = false
  /// The reason why the attempt is waiting, as an index into `reasons`. It is -1 once the attempt has begun.
  private let holdReasonIndex = Atomic<Int>(0)

  /// Whether a `Retry-After` response pauses the task's key. False while the task expects status 429 or 503, and for
  /// library sessions, whose own code handles statuses.
  var obeysRetryAfter = false
  /// Whether responses are reported to an adaptive limit on the task's custom key. If not, a 429 or an outage does not
  /// pause that key.
  var feedsAdaptiveLimit = true
  /// Whether the attempt was canceled by its timeout. An interrupted request then counts as a failure of its host.
  var hasTimedOut = false
  /// Whether the last request failed because of an outage of its host. Such a failure does not use up an attempt.
  private(set) var isExcused = false
  /// The URL to request as a health check, if the gate asked for one after the last request.
  var healthCheckURL: String?
  /// Whether the current request is the health check, whose outcome must not change `isExcused`.
  var isCheckingHealth = false
  /// Called with the new `context` after a user changes the batch's limits or priority.
  var onChange: ((GateContext) -> Void)?

  init(_ task: CheckedTask, _ policy: ShardPolicy, group: Int, index: Int, order: Int, on loop: EventLoop) {
    self.task = task.policy
    self.policy = policy
    self.group = group
    self.order = order
    self.loop = loop
    timeoutSeconds = Float(task.timeout.inSeconds)
    hasRepeatableRequests = task.isRepeatable && task.type.name != FlowTask.type.name
    allowsRetries = task.attempts > 1
    identity = UInt64(truncatingIfNeeded: group &+ index)
  }

  /// Creates a pass that applies `limit` to each host, at a gate of its own, for requests that no coordinator sent.
  init(standalone limit: TaskLimit, on loop: EventLoop) {
    task = TaskPolicy(key: "@host", host: nil, limit: limit, priority: 0)
    policy = ShardPolicy(gate: .standalone(on: loop))
    self.loop = loop
    group = 0
    order = 0
    identity = 0
    timeoutSeconds = Float(Session.Options().timeout.inSeconds)
    hasRepeatableRequests = false
    allowsRetries = false
  }

  // MARK: The task

  /// The reason why the attempt is still waiting, or nil once it has begun. Safe to read from any thread.
  var holdReason: HoldReason? {
    let index = holdReasonIndex.load(ordering: .sequentiallyConsistent)
    return index < 0 ? nil : Self.reasons[index]
  }

  /// Records why the attempt is waiting. Does nothing once the attempt has begun.
  func noteHold(_ reason: HoldReason) {
    if holdReason != nil { holdReasonIndex.store(Self.reasons.firstIndex(of: reason) ?? 0, ordering: .relaxed) }
  }

  /// Records that the attempt has stopped waiting and has begun to run.
  func noteBegun() { holdReasonIndex.store(-1, ordering: .sequentiallyConsistent) }

  var isLimited: Bool { policy.limit(of: task) != TaskLimit() }

  /// Requests admission and returns whether it was granted immediately. If not, `resume` is called once the task is
  /// admitted.
  func admit(orResume resume: @escaping () -> Void) -> Bool {
    guard let key = task.key else { return true }
    let ticket = GateTicket(key, terms, at: policy.gate, on: loop)
    self.ticket = ticket
    noteHold(.limit)
    return ticket.admit(.task, orResume: resume)
  }

  /// Requests the start and returns whether the task may proceed now. If not, `retry` is called when the task should
  /// ask again.
  func start(orRetry retry: @escaping () -> Void) -> Bool {
    if !hasStarted { hasStarted = ticket?.start(orRetry: retry) ?? true }
    return hasStarted
  }

  /// Returns a ticket with which a worker pool on another event loop can wait for the task's start, or nil if the task
  /// has no rate limit.
  func delegateStart(to loop: EventLoop) -> GateTicket? {
    ticket?.terms.limit.ratePerSecond == nil ? nil : ticket?.delegate(to: loop)
  }

  /// The task's limits and gate, in a form that other event loops can use.
  var context: GateContext { GateContext(task: task, policy: policy) }

  /// The remaining time of a `Retry-After` pause on the task's key.
  var remainingPause: Duration? { task.isKeyed && obeysRetryAfter ? context.remainingPause : nil }

  /// Applies the batch's new limits and priority to the task and its unfinished requests.
  func change(to policy: ShardPolicy) {
    self.policy = policy
    onChange?(context)
    ticket?.change(to: terms)
    for hop in hops.all { hop.change(to: terms(at: hop.key)) }
    // A task that is running without a ticket must count toward its new limit.
    guard ticket == nil, holdReason == nil, !hasLeftGate, isLimited, let key = task.key else { return }
    ticket = GateTicket(key, terms, at: policy.gate, on: loop)
    hasStarted = true
    ticket?.countRunningTask()
  }

  /// Releases the task's own ticket, and with it the task's concurrency slot.
  func leave() {
    hasLeftGate = true
    ticket.take()?.leave()
  }

  /// The limit, priority and queue position with which the task waits at the gate.
  private var terms: Claim.Terms {
    Claim.Terms(limit: policy.limit(of: task), priority: policy.priority(of: task), order: order)
  }

  // MARK: The task's requests

  /// The gate for the next request. A library session can outlive its attempt, and even its coordinator, whose gate
  /// would then never admit a request again.
  private var hopGate: SharedGate { hasLeftGate ? policy.gate.withoutExpiredLeases : policy.gate }

  /// Like `terms`, but for one hop to `host`.
  private func terms(at host: TaskKey) -> Claim.Terms {
    Claim.Terms(
      limit: policy.limit(of: task, at: host),
      priority: policy.priority(of: task) + (hasSentRequest ? Self.runningBoost : 0),
      order: order, timeoutSeconds: timeoutSeconds)
  }

  /// Remembers a GET request as a potential health check.
  @inline(__always) func willFetch(_ request: borrowing FetchRequest) {
    guard hasRepeatableRequests, !policy.ignores(task) else { return }
    healthCheckCandidate =
      request.method == "GET" ? HealthCheck(url: request.url, group: group, headers: request.headers) : nil
    isListingPage = request.isPage
  }

  /// Returns the current request if it can serve as a later health check. Responses from an HTTP cache and robots.txt
  /// do not qualify, because they are often still served during an outage.
  func healthCheck(status: Int, headers: HTTPHeaders) -> HealthCheck? {
    guard allowsRetries, let url = healthCheckCandidate?.url, !isListingPage, status < 300, !headers.contains("age"),
      !url.hasSuffix("/robots.txt")
    else { return nil }
    return healthCheckCandidate
  }

  /// Returns the object that takes one hop through the gate, or nil if no limit or pause can apply to the task.
  func permit(host: String, port: UInt16) -> (any RequestPermit)? {
    if policy.ignores(task) { return nil }
    let key = (task.hasCustomKey ? task.key : nil) ?? TaskKey(host: host)
    let terms = terms(at: key)
    // The hop needs no ticket if it is unlimited, or if its responses must not affect the limit of a custom key.
    guard terms.limit != TaskLimit(), feedsAdaptiveLimit || !task.hasCustomKey else { return HopPermit(self, nil) }
    let hop = GateTicket(key, terms, at: hopGate, on: loop)
    hops.insert(hop)
    return HopPermit(self, hop)
  }

  /// Pauses the task's key, and also the host that responded, which may differ after a redirect.
  func pause(for length: Duration, after hop: GateTicket?) {
    hopGate.update { gate, now, effects in
      let pauseEnd = now + min(length, Limits.maxKeyPause)
      if obeysRetryAfter, task.isKeyed, let key = task.key { gate.pause(key, until: pauseEnd, at: now, into: &effects) }
      if let hop, obeysRetryAfter || hop.terms.limit.isAuto {
        gate.pause(hop.key, until: pauseEnd, at: now, into: &effects)
      }
    }
  }

  /// Releases a hop's ticket and reports its outcome. If the hop failed in an outage, this also sets `healthCheckURL`.
  func finish(_ hop: GateTicket?, _ outcome: HostOutcome, wasSent: Bool) {
    hasSentRequest = hasSentRequest || wasSent
    if let hop { hops.remove(hop) }
    guard !isCheckingHealth else { return _ = hop?.leave(outcome, url: HealthCheck.identity) }
    isExcused = hop?.leave(outcome, url: identity) ?? false
    guard isExcused, let hop, let healthCheckCandidate else { return }
    let check = policy.gate.read { $0.healthCheck(hop.key, after: identity, at: MonotonicClock.now) }
    // Use only a URL that this batch requested with the same headers, because others may belong to another account.
    healthCheckURL = check?.group == group && check?.headers == healthCheckCandidate.headers ? check?.url : nil
  }
}

/// A set that allocates nothing for one ticket, since most tasks make one request at a time.
private struct TicketSet {
  private var first: GateTicket?
  private var others: [ObjectIdentifier: GateTicket] = [:]

  var all: [GateTicket] { (first.map { [$0] } ?? []) + others.values }

  mutating func insert(_ ticket: GateTicket) {
    if first == nil { first = ticket } else { others[ObjectIdentifier(ticket)] = ticket }
  }

  mutating func remove(_ ticket: GateTicket) {
    if first === ticket { first = nil } else { others[ObjectIdentifier(ticket)] = nil }
  }
}
