internal import Clockwork
internal import Fetch
internal import Gate
internal import HTTP
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// Takes one attempt of a shard's task, and each of its requests, through the gate.
///
/// Guarded by: the thread of the attempt's loop. The pool's loop reads only `holdReason`.
final class TaskPass: RequestGate, @unchecked Sendable {
  /// Puts the requests of running tasks before those of any task that has sent nothing.
  static let runningBoost = 1_000
  private static let reasons = HoldReason.allCases

  let task: TaskPolicy
  private let loop: EventLoop
  private let order: Int
  /// Identifies the batch.
  let group: Int
  /// The same for all attempts of the task.
  let identity: UInt64
  private let timeoutSeconds: Float
  /// False for a flow, whose requests depend on each other.
  private let hasRepeatableRequests: Bool
  /// A task with one attempt must not be delivered twice, even if it is a GET.
  private let allowsRetries: Bool
  /// The URL of the current request, if that is safe to repeat.
  private var repeatable: HealthCheck?
  private var isPage = false
  private var policy: ShardPolicy
  private var ticket: GateTicket?
  @exclusivity(unchecked) private var hops = TicketSet()
  private var hasStarted = false
  private var hasLeft = false
  private var hasSent = false
  /// An index into `reasons`; negative once the attempt has begun.
  private let hold = Atomic<Int>(0)

  /// False while the task expects 429 or 503, and for library sessions, whose own code handles statuses.
  var obeysRetryAfter = false
  /// False keeps an adaptive limit on the task's custom key from pausing it after a 429 or an outage.
  var feedsAdaptiveLimit = true
  /// The current request is being cancelled to wait for a pause without a connection slot.
  var isWithdrawn = false
  var hasTimedOut = false
  /// Whether the last request failed because of an outage of its host.
  private(set) var isExcused = false
  /// Set if the gate wants a `HealthCheck` after the last request.
  var healthCheckURL: String?
  var isCheckingHealth = false
  /// Called with the new `context` after a change of the batch.
  var onChange: ((GateContext) -> Void)?

  init(_ task: CheckedTask, _ policy: ShardPolicy, group: Int, index: Int, order: Int, on loop: EventLoop) {
    (self.task, self.policy, self.group, self.order, self.loop) = (task.policy, policy, group, order, loop)
    timeoutSeconds = Float(task.timeout.inSeconds)
    hasRepeatableRequests = task.isRepeatable && task.type.name != FlowTask.type.name
    allowsRetries = task.attempts > 1
    identity = UInt64(truncatingIfNeeded: group &+ index)
  }

  // MARK: The task

  /// Nil once the attempt has begun. Any thread.
  var holdReason: HoldReason? {
    let index = hold.load(ordering: .sequentiallyConsistent)
    return index < 0 ? nil : Self.reasons[index]
  }

  func noteHold(_ reason: HoldReason) {
    if holdReason != nil { hold.store(Self.reasons.firstIndex(of: reason) ?? 0, ordering: .relaxed) }
  }

  func noteBegun() { hold.store(-1, ordering: .sequentiallyConsistent) }

  var isLimited: Bool { policy.limit(of: task) != TaskLimit() }

  /// If this returns false, `resume` is called once the task is admitted.
  func admit(orResume resume: @escaping () -> Void) -> Bool {
    guard let key = task.key else { return true }
    let ticket = GateTicket(key, terms, at: policy.gate, on: loop)
    self.ticket = ticket
    noteHold(.limit)
    return ticket.admit(.task, orResume: resume)
  }

  /// Whether the task may act right now. If not, `retry` is called when it should ask again.
  func start(orRetry retry: @escaping () -> Void) -> Bool {
    if !hasStarted { hasStarted = ticket?.start(orRetry: retry) ?? true }
    return hasStarted
  }

  /// Lets a worker pool pace the start. Nil if the task has no rate limit.
  func delegateStart(to loop: EventLoop) -> GateTicket? {
    ticket?.terms.limit.ratePerSecond == nil ? nil : ticket?.delegate(to: loop)
  }

  var context: GateContext { GateContext(task: task, policy: policy) }

  /// The time that is left of a `Retry-After` on the task's key.
  var remainingPause: Duration? { task.isKeyed && obeysRetryAfter ? context.remainingPause : nil }

  func change(to policy: ShardPolicy) {
    self.policy = policy
    onChange?(context)
    ticket?.change(to: terms)
    for hop in hops.all { hop.change(to: terms(at: hop.key)) }
    guard ticket == nil, holdReason == nil, !hasLeft, isLimited, let key = task.key else { return }
    (ticket, hasStarted) = (GateTicket(key, terms, at: policy.gate, on: loop), true)
    ticket?.countRunningTask()
  }

  func leave() {
    hasLeft = true
    ticket.take()?.leave()
  }

  private var terms: Claim.Terms {
    Claim.Terms(limit: policy.limit(of: task), priority: policy.priority(of: task), order: order)
  }

  // MARK: Its requests

  private func terms(at host: TaskKey) -> Claim.Terms {
    Claim.Terms(
      limit: policy.limit(of: task, at: host), priority: policy.priority(of: task) + (hasSent ? Self.runningBoost : 0),
      order: order, timeoutSeconds: timeoutSeconds)
  }

  @inline(__always) func willFetch(_ request: borrowing FetchRequest) {
    guard hasRepeatableRequests, !policy.ignores(task) else { return }
    repeatable = request.method == "GET" ? HealthCheck(url: request.url, group: group, headers: request.headers) : nil
    isPage = request.isPage
  }

  /// The current request as a future health check. Cached pages and robots.txt often survive an outage.
  func healthCheck(status: Int, headers: HTTPHeaders) -> HealthCheck? {
    guard allowsRetries, let url = repeatable?.url, !isPage, status < 300, !headers.contains("age"),
      !url.hasSuffix("/robots.txt")
    else { return nil }
    return repeatable
  }

  func permit(host: String, port: UInt16) -> (any RequestPermit)? {
    if policy.ignores(task) { return nil }
    let key = (task.hasCustomKey ? task.key : nil) ?? TaskKey(host: host)
    let terms = terms(at: key)
    guard terms.limit != TaskLimit(), feedsAdaptiveLimit || !task.hasCustomKey else { return HopPermit(self, nil) }
    let hop = GateTicket(key, terms, at: policy.gate, on: loop)
    hops.insert(hop)
    return HopPermit(self, hop)
  }

  /// Pauses the task's key, and also the host that responded, which differs after a redirect.
  func pause(for length: Duration, after hop: GateTicket?) {
    policy.gate.update { gate, now, effects in
      let end = now + min(length, Limits.longestKeyPause)
      if obeysRetryAfter, task.isKeyed, let key = task.key { gate.pause(key, until: end, at: now, into: &effects) }
      if let hop, obeysRetryAfter || hop.terms.limit.isAuto { gate.pause(hop.key, until: end, at: now, into: &effects) }
    }
  }

  func finish(_ hop: GateTicket?, _ outcome: HostOutcome, wasSent: Bool) {
    hasSent = hasSent || wasSent
    if let hop { hops.remove(hop) }
    guard !isCheckingHealth else { return _ = hop?.leave(outcome, url: HealthCheck.identity) }
    isExcused = hop?.leave(outcome, url: identity) ?? false
    guard isExcused, let hop, let repeatable else { return }
    let check = policy.gate.read { $0.healthCheck(hop.key, after: identity, at: MonotonicClock.now) }
    healthCheckURL = check?.group == group && check?.headers == repeatable.headers ? check?.url : nil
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
