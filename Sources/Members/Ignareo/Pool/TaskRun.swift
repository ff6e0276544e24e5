internal import Clockwork
internal import JSON
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// One execution of a task on one event loop: either an attempt, or a child task that the attempt has spawned. Runs
/// form a tree. Cancelling a run cancels its descendants, and a run ends only after all of its children have ended.
/// Each run executes on a carrier, which is a reusable Swift task from the loop's pool.
///
/// Guarded by: the loop's thread. `adopt` and `deadline` can be used from any thread.
class TaskRun: PooledJob, @unchecked Sendable {
  /// The reason why a task was cancelled.
  enum Cancellation: Sendable, Equatable {
    case requested
    case timeout
  }

  /// The progress of a `SpawnedTask`.
  enum Phase {
    case waiting, running, succeeded, failed
  }

  /// The state that an attempt shares with all the tasks that it spawns.
  ///
  /// An attempt that needs a connection or a worker process begins only when it has acquired one, although its code is
  /// already running. Before it begins, its timeout does not run, and the node may hand it back: cancel it, so that the
  /// coordinator can send the task to another node.
  ///
  /// Guarded by: the thread of the loop, except for the atomic `effectCount` and `clock`, and for `additions`.
  final class Shared: @unchecked Sendable {
    /// The runner of the attempt's event loop, which provides the loop and its HTTP client.
    let runner: LoopRunner
    /// The number of the attempt, starting at 1.
    let attempt: Int

    /// The number of operations that may have had a side effect, including those that are still under way.
    private let effectCount = Atomic<Int>(0)

    /// Whether the attempt or one of its children may have caused a side effect. If so, any failure of the attempt is
    /// reported as possibly having taken effect.
    var hasActed: Bool { effectCount.load(ordering: .acquiring) > 0 }

    /// Counts an operation that may have a side effect. Call this before the operation starts, because the attempt may
    /// end before the operation does.
    func noteEffect() { effectCount.add(1, ordering: .releasing) }

    /// Undoes one `noteEffect()`, for an operation that has proved to have no effect.
    func retractEffect() { effectCount.subtract(1, ordering: .releasing) }

    /// The runner's callback for `begin()`, which schedules the timeout. Non-nil only until the attempt begins.
    @exclusivity(unchecked) var whenBegun: (() -> Void)?
    /// Called when a flow is about to send its first write.
    var beforeFirstWrite: (() -> Void)?
    /// An atomic flag that keeps an attempt from being both begun and handed back. Set only for a task that runs in a
    /// worker process. Another event loop may manage that process and give it the task before this loop calls
    /// `begin()`, so each loop must win the flag before it acts.
    var startClaim: StartClaim?

    /// Begins the attempt, which has acquired the connection or process that it waited for. Later calls do nothing.
    func begin() {
      guard let whenBegun else { return }
      self.whenBegun = nil
      whenBegun()
    }

    let clock = AttemptClock()
    /// The number of waits in progress that pause the timeout. A wait pauses it if the task is not at fault, as when a
    /// response waits for memory on this node.
    private var activeWaitCount = 0

    /// Pauses the timeout (true) or resumes it (false). Calls can be nested, and must be balanced.
    func setTimeoutPaused(_ isPaused: Bool) {
      activeWaitCount += isPaused ? 1 : -1
      clock.setStopped(activeWaitCount > 0, at: MonotonicClock.now)
    }

    /// The earliest time at which the attempt's next request may be sent, if the task scheduled one with `start_at` or
    /// `wait_until`. Unrelated to `begin()`.
    @exclusivity(unchecked) var startTime: Instant?
    /// When the latest wait for a `start_at` or `wait_until` time ends. The timeout is paused until then.
    var resumesAt = Instant.zero
    /// The details, such as warnings, that the attempt reports in addition to its outcome.
    @exclusivity(unchecked) var remarks = AttemptRemarks()
    /// The number of attempts that remain after this one. A task uses it to decide whether to fail and be retried, or
    /// to accept a partial result.
    var attemptsLeft = 0
    /// Masks for the secrets and tokens that must not appear in the attempt's result or in the log. Changes take
    /// the runner's `attemptLock`, so only readers on other threads need it.
    @exclusivity(unchecked) private(set) var masks: [SecretMask] = []
    /// Whether the request's own URL contains a secret. Masking a secret in a result normally adds a warning that data
    /// was altered. If this is true, masking the result's `url` does not.
    var hasSecretInURL = false

    func addMask(_ mask: SecretMask) { runner.attemptLock.withLock { _ in masks.append(mask) } }

    /// Adds a warning to the attempt's result, with secrets masked.
    func warn(_ code: TaskWarnings.Code, _ message: String) {
      var warnings = remarks.warnings ?? TaskWarnings()
      warnings.add(code, masks.reduce(message) { $1.text($0, mayBeTruncated: true) })
      remarks.warnings = warnings
    }

    /// Where the task came from. `line` holds the data that the tasks of its shard share, and `index` is the task's
    /// index in its batch. Nil for a task that no coordinator sent.
    var origin: (line: StartGroup, index: UInt32)?
    /// The batch-wide state with which a running task adds more tasks to its batch. Nil if additions are not supported.
    let batch: ShardBatch?
    /// The tasks that this attempt adds to its batch. Guarded by: the runner's `attemptLock`.
    @exclusivity(unchecked) var additions = AdditionState.empty

    /// The part of the node's memory budget for response bodies that is reserved for the attempt's value.
    var bodyReservation: BodyReservation?

    /// Whether the submitter declared the task safe to repeat. Nil if unspecified. If false, none of the task's
    /// requests is sent twice, even if its HTTP method is idempotent.
    let declaredRepeatable: Bool?
    /// The attempt's access to the gate, which enforces rate and concurrency limits per key (typically a host). Nil if
    /// no limit can apply, as for a task that a client sent straight to the node.
    let pass: TaskPass?

    /// W3C trace context, propagated to outgoing requests.
    let trace: TraceParent?

    init(
      runner: LoopRunner, attempt: Int, declaredRepeatable: Bool? = nil, pass: TaskPass? = nil,
      trace: TraceParent? = nil, batch: ShardBatch? = nil
    ) {
      self.runner = runner
      self.attempt = attempt
      self.declaredRepeatable = declaredRepeatable
      self.pass = pass
      self.trace = trace
      self.batch = batch
    }
  }

  /// The operation in which the task is suspended, if known. `cancel` ends a sleep directly instead of through a Swift
  /// cancellation handler, which would cost a lock and a third of the Swift task's initial memory allocation.
  private enum Suspension {
    case none
    case sleep(SleepTimer)
    /// The task waits in `finishBody()` for its children to end.
    case children(UnsafeContinuation<Void, Never>)
  }

  let shared: Shared
  private var suspension = Suspension.none
  /// The reason for the cancellation. Nil if the task has not been cancelled.
  private(set) var cancellation: Cancellation?
  /// Whether the task's body has returned or thrown. Any remaining children are cancelled at that point.
  private(set) final var hasBodyEnded = false
  /// Used only by `SpawnedTask`. Stored here because a field in the subclass would make the object larger.
  final var phase = Phase.waiting
  private var carrier: PooledTask?
  // The links of the task tree. Guarded by: the loop. A linked task is retained by its carrier or by the queue of tasks
  // that wait for a carrier, and is unlinked before that reference is released.
  private unowned(unsafe) var firstChild: TaskRun?
  private unowned(unsafe) var previous: TaskRun?
  private unowned(unsafe) var next: TaskRun?

  init(_ shared: Shared) { self.shared = shared }

  final var hasChildren: Bool { firstChild != nil }

  final var runner: LoopRunner { shared.runner }
  /// The earliest deadlines of this task and the child tasks that enclose it. Nil unless it is a `TaskWithDeadlines`.
  var childDeadlines: ChildDeadlines? { nil }
  /// The time at which the task times out.
  final var deadline: Instant {
    ChildDeadlines(attemptClock: shared.clock.timeout).earliest(with: childDeadlines)
      .time(on: shared.clock, at: MonotonicClock.now)
  }
  /// The attempt's timeout, which is known even before `deadline` is set. Nil for a child task.
  var timeout: Duration? { nil }
  /// Whether this run is the attempt itself, and not one of its child tasks.
  final var isAttempt: Bool { timeout != nil }
  /// The `meta` field of the submitted task. Nil for a child task.
  var meta: JSONValue? { nil }

  /// Called by the loop's pool before `run`. Stores the carrier so that `cancel` can reach it.
  final func willRun(on carrier: PooledTask) {
    self.carrier = carrier
    if cancellation != nil { carrier.cancel() }
  }

  final func didRun() { carrier = nil }

  /// The task's body. Subclasses must override it.
  func run(_ isolation: isolated LoopIsolation) async { preconditionFailure("a task that does nothing") }

  /// Suspends the task for the given duration.
  ///
  /// - Throws: `CancellationError` as soon as the task is cancelled.
  final func sleep(_ duration: Duration) async throws {
    guard runner.loop.isPinned(), isCarriedByCurrentTask else { return try await sleepOffCarrier(duration) }
    try await withUnsafeThrowingContinuation { (continuation: UnsafeContinuation<Void, any Error>) in
      startSleep(continuation, for: duration)
    }
    suspension = .none
  }

  /// Suspends the task while `Shared.isStalled`.
  @inline(never)
  final func waitOutStall() async throws { while shared.isStalled { try await sleep(Limits.stallCheckInterval) } }

  /// Whether the caller runs directly on this run's carrier. If not, the caller is a Swift task that user code created,
  /// for example with `async let`, and that can be cancelled independently.
  @inline(never)
  private final var isCarriedByCurrentTask: Bool { withUnsafeCurrentTask { $0?.hashValue } == carrier?.hashValue }

  /// The slower path of `sleep`, which responds to the cancellation of the calling Swift task instead of this run.
  @inline(never)
  private final func sleepOffCarrier(_ duration: Duration) async throws {
    let loop = runner.loop
    guard loop.isPinned() else { return try await runner.bridge.run { try await loop.sleep(for: duration) } }
    try await loop.sleep(for: duration)
  }

  @inline(never)
  private final func startSleep(_ continuation: UnsafeContinuation<Void, any Error>, for duration: Duration) {
    guard cancellation == nil else { return continuation.resume(throwing: CancellationError()) }
    let timer = SleepTimer()
    suspension = .sleep(timer)
    timer.start(continuation, until: MonotonicClock.now + duration, on: runner.loop)
  }

  /// Links a spawned child into the tree and starts it. From another thread, this only enqueues the work.
  func adopt(_ child: TaskRun) {
    guard runner.loop.isCurrent else { return runner.loop.execute { [self] in adopt(child) } }
    child.next = firstChild
    firstChild?.previous = child
    firstChild = child
    if let cancellation { child.cancel(cancellation) } else if hasBodyEnded { child.cancel(.requested) }
    runner.loop.swiftTaskPool.start(child)
  }

  /// Unlinks a child that has ended.
  func release(_ child: TaskRun) {
    if let previous = child.previous { previous.next = child.next } else { firstChild = child.next }
    child.next?.previous = child.previous
    child.previous = nil
    child.next = nil
    guard firstChild == nil, case .children(let waiting) = suspension else { return }
    suspension = .none
    waiting.resume()
  }

  /// Cancels this task. All its descendants are cancelled before this task can resume.
  func cancel(_ reason: Cancellation) {
    runner.loop.assertCurrent()
    guard cancellation == nil else { return }
    cancellation = reason
    cancelChildren(reason)
    carrier?.cancel()
    if case .sleep(let timer) = suspension { timer.cancel(on: runner.loop) }
  }

  private func cancelChildren(_ reason: Cancellation) {
    var child = firstChild
    while let current = child {
      current.cancel(reason)
      child = current.next
    }
  }

  /// Marks the task's body as finished, cancels the remaining children, and waits for them to end.
  func finishBody() async {
    hasBodyEnded = true
    guard firstChild != nil else { return }
    await endChildren()
  }

  /// Cancels the children and waits for them. No child can end between the check in `finishBody()` and the suspension,
  /// because both run in the same executor job. Not inlined, because the caller's async frame would otherwise reserve
  /// space for this code for as long as the task runs.
  @inline(never)
  private func endChildren() async {
    cancelChildren(.requested)
    await withUnsafeContinuation { suspension = .children($0) }
  }
}

extension TaskRun.Shared: TransferObserver {
  /// Pauses the timeout while a request waits in one of the HTTP client's queues. Also records the reason for the wait,
  /// which the node reports to the coordinator.
  func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?) {
    if (old == nil) != (new == nil) { setTimeoutPaused(new != nil) }
    switch new {
    case .dns: pass?.noteHold(.dns)
    case .gate: pass?.noteHold(.limit)
    case .connection: pass?.noteHold(.connection)
    case .memory, nil: break
    }
  }

  /// Begins the attempt when its first request leaves the HTTP client's queues. Returns false if a server's
  /// `Retry-After` has meanwhile paused the task's rate-limit key. The request is then withdrawn and sent again after
  /// the pause, so that it does not occupy a connection slot that other keys need.
  func transferMayStart() -> Bool {
    guard whenBegun != nil else { return true }
    guard pass?.remainingPause == nil, !isStalled else { return false }
    begin()
    return true
  }

  /// Whether the attempt belongs to a shard and must not act, because the node has just woken from a stall.
  var isStalled: Bool { pass != nil && runner.isStalled }
}
