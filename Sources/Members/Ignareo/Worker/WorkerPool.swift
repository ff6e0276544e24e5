internal import Clockwork
internal import JSON
internal import Loop
internal import Synchronization

/// The processes of one worker (a task type that an external command runs), and the queue of calls (task attempts) that
/// wait for a free process.
///
/// The pool runs on one event loop. Tasks on any loop can submit calls, and are resumed on their own loop.
///
/// The gate is the node's rate and concurrency limiter, which applies limits per rate-limit key (usually a host). Only
/// a call with a rate limit has a ticket, which is its request to the gate for permission to start.
///
/// Guarded by: the thread of its loop. Entry points either run on that thread or hop to it.
final class WorkerPool: WorkerBackend, @unchecked Sendable {
  let specification: WorkerSpecification
  let loop: EventLoop
  let log: Log
  /// The gate and limits to use for tasks that did not come from a coordinator.
  let defaultGate: GateContext
  var generator = SplitMix64(seed: UInt64.random(in: .min ... .max))

  private(set) var processes: [WorkerProcess] = []
  /// Processes that have been replaced because a cancelled call could not be stopped, and that are finishing their
  /// other calls.
  private var retired: [WorkerProcess] = []
  private let resourceMonitor: WorkerResourceMonitor
  private var queue = WorkerQueue()
  /// Calls that have left `queue` to wait for their rate limit.
  private var paced = PacedCalls()
  /// Retries dispatch after a delay, when a rate-limited call cannot be sent because every free process still has
  /// unread input.
  private var readTimer: LoopTimer?
  /// The ID of the latest call that was sent to a process. Responses refer to calls by these IDs.
  private var lastID = 0
  /// Describes the most recent crash, for the error message of calls that fail because every process keeps crashing.
  private var lastCrash = ""
  /// Whether `worker_failing` has been logged since the last response.
  private var isFailing = false
  private(set) var isClosing = false
  private var whenClosed: (@Sendable () -> Void)?
  /// The thread that terminates the leftover descendants of exited processes.
  private lazy var strayCleanupThread = try? BackgroundThread("worker-strays")
  /// Ends the shutdown if some process does not exit in time.
  private var closingTimer: LoopTimer?
  // Read by other threads, for `GET /status`.
  private let running = Atomic<Int>(0)
  private let restarts = Atomic<Int>(0)

  /// Can be called from any thread. No process runs before `start()`.
  init(_ specification: WorkerSpecification, on loop: EventLoop, log: Log, defaultGate: GateContext? = nil) {
    self.defaultGate = defaultGate ?? .standalone(on: loop)
    self.specification = specification
    self.loop = loop
    self.log = log
    resourceMonitor = WorkerResourceMonitor(specification.resourceLimits, on: loop)
    if !specification.startsOnDemand { processes = (1...specification.processes).map { WorkerProcess($0, of: self) } }
  }

  /// Can be called from any thread.
  func start() {
    startNext(0)
    loop.execute { [self] in
      resourceMonitor.start { [weak self] in
        (self.map { $0.processes + $0.retired } ?? []).compactMap { process in
          if case .up(let child) = process.state { (process, child) } else { nil }
        }
      }
    }
  }

  /// Starts one process per event loop iteration, because each start blocks the loop for about a millisecond.
  private func startNext(_ index: Int) {
    guard index < processes.count else { return }
    loop.execute { [self] in
      processes[index].start()
      startNext(index + 1)
    }
  }

  /// The number of running processes and the total number of restarts. Can be read from any thread.
  var counts: (running: Int, restarts: Int) {
    (running.load(ordering: .relaxed), restarts.load(ordering: .relaxed))
  }

  /// Terminates the leftover descendants of a process. `mark` is an environment variable that they have inherited,
  /// which identifies them even in another session. If the background thread could not be started, the descendants
  /// survive until the node exits.
  func terminateStrays(of mark: ProcessMark) {
    strayCleanupThread?.run { [gracePeriod = specification.limits.killGracePeriod] in
      StrayProcesses.terminate(with: mark, gracePeriod: gracePeriod)
    }
  }

  // MARK: Calls

  /// Queues a call. `continuation` is resumed with the call's outcome.
  func submit(_ call: WorkerCall, _ continuation: WorkerCall.Continuation) {
    let wasStopped = if case .stopped = call.state { true } else { false }
    call.wait(continuation, at: queue.append(call))
    if wasStopped { stop(call) }
    dispatchQueuedCalls()
  }

  /// Stops a call whose task was cancelled or timed out, whether the call is still waiting or already in a process.
  func stop(_ call: WorkerCall) {
    guard !call.isStopped else { return }
    call.markStopped()
    switch call.state {
    case .waiting(_, let index):
      queue.remove(at: index)
      drop(call)
    case .parked: drop(call)
    case .held(_, let process, _): process.stop(call)
    case .new, .stopped, .finished: break
    }
  }

  /// Finishes a stopped call that was never sent to a process.
  private func drop(_ call: WorkerCall) {
    endPacing(of: call)
    call.finish(.stopped(mayHaveTakenEffect: false, message: WorkerErrorMessages.stillQueued(specification)))
    // The next call with the same rate limit may be able to start now.
    if call.ticket != nil { loop.execute { [self] in dispatchQueuedCalls() } }
  }

  /// Whether the call's rate limit lets it start now. If not, the call is parked in `paced`, and queued again once it
  /// may start. If the call finishes as `.paused` instead, its task waits and resubmits.
  private func mayStart(_ call: WorkerCall) -> Bool {
    guard call.gateContext?.remainingPause == nil, !call.isStalled() else {
      endPacing(of: call)
      call.finish(.paused)
      return false
    }
    guard let ticket = call.ticket else { return true }
    // Of the calls with the same limit, only one at a time asks the gate.
    guard paced.leads(call, ticket) else { return false }
    let isGranted = ticket.start { [weak self, weak call] in
      guard let self, let call else { return }
      unpark(call)
      dispatchQueuedCalls()
    }
    if !isGranted { call.park(at: nil) }
    return isGranted
  }

  /// Moves a call that was waiting for its rate limit back to the front of `queue`.
  private func unpark(_ call: WorkerCall) {
    if case .parked(let continuation, _) = call.state { call.wait(continuation, at: queue.prepend(call)) }
  }

  /// Removes the call from `paced`, and requeues the next call that has the same rate limit.
  private func endPacing(of call: WorkerCall) { if let next = paced.remove(call) { unpark(next) } }

  var isIdle: Bool { callCount == 0 && paced.isEmpty }

  /// The number of calls that are queued or have been sent to a process.
  private var callCount: Int { (processes + retired).reduce(queue.count) { $0 + $1.inFlightCount } }

  /// Starts another process if there are more calls than processes, up to the configured number. Starts at most one
  /// process at a time, to avoid blocking the event loop.
  private func startOnDemand() {
    guard specification.startsOnDemand, !isClosing, processes.count < specification.processes,
      processes.count < callCount
    else { return }
    let process = WorkerProcess(processes.count + 1, of: self)
    processes.append(process)
    loop.execute { [self] in withExtendedLifetime(self) { process.start() } }
  }

  /// Replaces a process that runs a task that cannot be stopped, or that can take no more secrets. If too many
  /// processes are already retired, the process stays in service until one of those exits.
  func retire(_ process: WorkerProcess) {
    guard !isClosing, retired.count < Limits.maxRetiringProcesses,
      let slot = processes.firstIndex(where: { $0 === process })
    else { return }
    process.isRetired = true
    retired.append(process)
    processes[slot] = WorkerProcess(process.number, of: self)
    restarts.wrappingAdd(1, ordering: .relaxed)
    processes[slot].start()
  }

  /// The process with the fewest calls among those that can take this one.
  private func process(for call: WorkerCall) -> WorkerProcess? {
    var free = processes.filter(\.hasCapacity)
    if specification.startsOnDemand, processes.contains(where: \.isLoading) {
      // Cap each process at an equal share. Otherwise the first process to finish loading would take all calls, and
      // CPU-bound tasks would use only one core.
      let share = (callCount + processes.count - 1) / processes.count
      free.removeAll { $0.inFlightCount >= share }
    }
    // A rate-limited call needs a process that keeps up with its input. A blocked process would later start its calls
    // in one burst, and exceed the rate.
    guard call.ticket != nil, !free.isEmpty else { return free.min { $0.inFlightCount < $1.inFlightCount } }
    if let process = free.sorted(by: { $0.inFlightCount < $1.inFlightCount }).first(where: { $0.isReading() }) {
      return process
    }
    // Poll, because the kernel does not report when a pipe becomes empty.
    if readTimer?.isPending != true {
      readTimer = loop.schedule(after: Limits.workerReadDelay) { [weak self] in self?.dispatchQueuedCalls() }
    }
    return nil
  }

  /// The gate context for an HTTP request that a process sends outside any task, such as from an initializer. Uses the
  /// gate of a current or queued call, if there is one.
  func contextWithoutTask(in process: WorkerProcess) -> GateContext {
    (process.inFlight.arbitrary ?? queue.peek() ?? paced.arbitrary)?.gateContext?.withoutTask ?? defaultGate
  }

  /// Puts a call back at the front of the queue, after its process exited without reading it.
  func requeue(_ call: WorkerCall) { call.wait(againAt: queue.prepend(call)) }

  /// Sends queued calls to free processes, each call to the process with the fewest calls.
  func dispatchQueuedCalls() {
    loop.assertCurrent()
    startOnDemand()
    while let next = queue.peek(), let process = process(for: next) {
      guard let call = queue.popFirst(), mayStart(call) else { continue }
      // A coordinator may take back a task that has not started, to run it on another node. If it has done so,
      // `claim.start()` fails.
      guard call.claim.start() else {
        stop(call)
        continue
      }
      lastID += 1
      process.send(call, id: lastID)
      endPacing(of: call)
    }
    failQueuedCallsIfUnavailable()
  }

  /// Fails all queued calls if the pool is closing or every process keeps crashing, because waiting would be pointless.
  private func failQueuedCallsIfUnavailable() {
    if isClosing {
      failAll(TaskFailure(.rejected, "the node is stopping and its worker '\(specification.name)' has exited"))
    } else if !processes.isEmpty, processes.allSatisfy(\.isCrashLooping) {
      logFailingOnce()
      failAll(
        TaskFailure(
          .workerCrashed, WorkerErrorMessages.crashLooping(specification, lastCrash: lastCrash),
          mayHaveTakenEffect: false))
    }
  }

  private func failAll(_ failure: @autoclosure () -> TaskFailure) {
    while let call = queue.popFirst() {
      endPacing(of: call)
      call.finish(.failed(failure()))
    }
  }

  private func logFailingOnce() {
    guard !isFailing else { return }
    isFailing = true
    log.error(
      "worker_failing", ["worker": specification.name, "cause": lastCrash, "way_out": WorkerErrorMessages.suggestedFix])
  }

  // MARK: Events from processes

  func processDidStart(isFirst: Bool) {
    running.wrappingAdd(1, ordering: .relaxed)
    if !isFirst { restarts.wrappingAdd(1, ordering: .relaxed) }
    dispatchQueuedCalls()
  }

  func processDidExit() { running.wrappingSubtract(1, ordering: .relaxed) }

  func processDidRespond() { isFailing = false }

  func processDidCrash(_ cause: String) {
    lastCrash = cause
    failQueuedCallsIfUnavailable()
  }

  // MARK: Shutdown

  /// Closes each process's standard input, then escalates to SIGTERM and SIGKILL. Returns when all processes have
  /// exited, or after a timeout if even SIGKILL has no effect.
  func close() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in close { continuation.resume() } }
    }
  }

  func close(_ done: @escaping @Sendable () -> Void) {
    guard !isClosing else { return done() }
    isClosing = true
    whenClosed = done
    let limits = specification.limits
    let timeout = limits.exitGracePeriod + limits.killGracePeriod + Limits.workerReapTimeout
    closingTimer = loop.schedule(after: timeout) { [self] in
      log.error("worker_does_not_end", ["worker": specification.name, "processes": "\(counts.running)"])
      finishClosing()
    }
    for process in processes + retired { process.close() }
    dispatchQueuedCalls()
    removeClosedProcesses()
  }

  /// Removes the retired processes that have exited, which lets others be retired. Finishes the shutdown if no process
  /// remains.
  func removeClosedProcesses() {
    retired.removeAll(where: \.isClosed)
    for process in processes where process.cancels.hasOverdue { retire(process) }
    if isClosing, retired.isEmpty, processes.allSatisfy(\.isClosed) { finishClosing() }
  }

  private func finishClosing() {
    closingTimer?.cancel()
    resourceMonitor.stop()
    guard let done = whenClosed else { return }
    whenClosed = nil
    // Deferred, because `done` may release the pool while a `WorkerProcess` method that uses the pool is still on the
    // stack.
    loop.execute(done)
  }
}
