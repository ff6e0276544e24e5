internal import Clockwork
internal import Gate
internal import Loop
internal import Messages

/// Tracks the permits of one external process, from the request for a permit until its outcome is reported.
///
/// A permit allows the process to send one HTTP request. It is identified by a number that the process chooses, and is
/// granted once its `GateTicket` has passed the gate, the node's rate and concurrency limiter.
///
/// Guarded by: the thread of its loop.
final class PermitTable {
  /// The task that a permit is requested for.
  struct Owner {
    /// The task's ID. If nil, the permit is held until its outcome is reported or the process ends.
    var task: Int?
    var batch: String?
    /// The gate, and the limits and priority that apply to the task.
    var context: GateContext
    /// Called with true when a permit begins to wait, and with false when it stops waiting.
    var noteWait: ((Bool) -> Void)?
  }

  private final class Permit {
    let request: PermitRequest
    let owner: Owner
    let ticket: GateTicket
    /// Notifies the process if the host's `Retry-After` or quota delays the permit for `noticeDelay`.
    var watch: HoldWatch?
    var isWaiting = false {
      didSet { if isWaiting != oldValue { owner.noteWait?(isWaiting) } }
    }

    init(_ request: PermitRequest, _ owner: Owner, on loop: EventLoop) {
      self.request = request
      self.owner = owner
      ticket = GateTicket(request.host, owner.context.terms(of: request), at: owner.context.gate, on: loop)
    }
  }

  private let loop: EventLoop
  private let capacity: Int
  private let noticeDelay: Duration
  /// Sends the process a message about the permit with the given number.
  private let reply: (Int, PermitReply) -> Void
  private var permits: [Int: Permit] = [:]
  private var numbersByTask: [Int: Set<Int>] = [:]

  init(
    on loop: EventLoop, capacity: Int = Limits.maxPermits, noticeDelay: Duration = Limits.permitNoticeDelay,
    reply: @escaping (_ permit: Int, PermitReply) -> Void
  ) {
    self.loop = loop
    self.capacity = capacity
    self.noticeDelay = noticeDelay
    self.reply = reply
  }

  /// Handles one message from the process.
  ///
  /// - Parameter owner: looks up a task, and returns nil if the task has ended.
  func handle(_ message: PermitMessage, owner: (_ task: Int?) -> Owner?) {
    switch message {
    case .invalid(let number, let reason): reply(number, .refused(reason))
    case .outcome(let number, let outcome, let pause): finish(number, outcome, pause: pause)
    case .ask(let number, let task, let request):
      guard let owner = owner(task) else { return reply(number, .taskEnded) }
      guard let request else { return reply(number, .batch(owner.batch)) }
      if let existing = permits[number] {
        // A process asks again for a granted permit if it could not send its request before the grant expired.
        if !existing.isWaiting { start(number) }
      } else {
        admit(number, request, for: owner)
      }
    }
  }

  /// Updates the task's permits after a user has changed the limits or priority of its batch.
  func change(_ task: Int, to context: GateContext) {
    for number in numbersByTask[task] ?? [] {
      if let permit = permits[number] { permit.ticket.change(to: context.terms(of: permit.request)) }
    }
  }

  /// Releases the permits of a task that has ended, and notifies the process of those that were still waiting.
  func release(task: Int) {
    guard !numbersByTask.isEmpty, let numbers = numbersByTask[task] else { return }
    for number in numbers where permits[number]?.isWaiting == true { reply(number, .taskEnded) }
    release(Array(numbers))
  }

  func releaseAll() { release(Array(permits.keys)) }

  /// Releases waiting permits before granted ones, so that the waiting permits do not take the freed slots and use up
  /// the rate limit.
  private func release(_ numbers: [Int]) {
    for number in numbers where permits[number]?.isWaiting == true { finish(number, .abandoned) }
    for number in numbers { finish(number, .abandoned) }
  }

  /// Requests a concurrency slot at the gate. Once the permit has one, `start` follows.
  private func admit(_ number: Int, _ request: PermitRequest, for owner: Owner) {
    guard permits.count < capacity else {
      return reply(number, .refused("the process already holds or waits for \(capacity) permits; send fewer at once"))
    }
    let permit = Permit(request, owner, on: loop)
    permits[number] = permit
    if let task = owner.task { numbersByTask[task, default: []].insert(number) }
    if permit.ticket.admit(.request, orResume: { [weak self] in self?.start(number) }) {
      start(number)
    } else {
      wait(number, permit)
    }
  }

  /// Marks the permit as waiting, and watches for a long delay if the process asked to be notified of one.
  private func wait(_ number: Int, _ permit: Permit) {
    permit.isWaiting = true
    guard permit.request.wantsNotice, permit.watch == nil else { return }
    permit.watch = HoldWatch(permit.ticket, threshold: noticeDelay) { [weak self] in self?.reply(number, .held($0)) }
  }

  /// Grants the permit as soon as the rate limit allows its request to start.
  private func start(_ number: Int) {
    guard let permit = permits[number] else { return }
    guard permit.ticket.start(orRetry: { [weak self] in self?.start(number) }) else { return wait(number, permit) }
    permit.isWaiting = false
    permit.watch = nil
    let hasRate = permit.ticket.terms.limit.ratePerSecond != nil
    let expiry = hasRate ? Timestamp(milliseconds: WallClock.now.milliseconds + Limits.permitMilliseconds) : nil
    reply(number, .granted(expires: expiry))
  }

  /// Releases a permit and reports its outcome to the gate. Does nothing if the permit was already released because its
  /// task ended.
  private func finish(_ number: Int, _ outcome: HostOutcome, pause: Duration? = nil) {
    guard let permit = permits.removeValue(forKey: number) else { return }
    if let task = permit.owner.task {
      numbersByTask[task]?.remove(number)
      if numbersByTask[task]?.isEmpty == true { numbersByTask[task] = nil }
    }
    permit.isWaiting = false
    if let pause, pause > .zero { permit.owner.context.pause(permit.request.host, for: pause) }
    permit.ticket.leave(outcome, url: permit.request.resource)
  }
}
