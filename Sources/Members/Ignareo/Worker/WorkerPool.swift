internal import Clockwork
internal import JSON
internal import Loop
internal import Synchronization

/// The processes of one worker, and the queue of calls that wait for one of them.
///
/// It lives on one loop; tasks of every loop leave it their calls and are resumed where they are.
/// Guarded by: the thread of its loop; each entry asserts it, or goes there.
final class WorkerPool: WorkerBackend, @unchecked Sendable {
  let specification: WorkerSpecification
  let loop: EventLoop
  let log: Log
  /// For tasks that no coordinator sent.
  let ownGate: GateContext
  var generator = SplitMix64(seed: UInt64.random(in: .min ... .max))

  private(set) var processes: [WorkerProcess] = []
  /// Replaced, and still finishing their other calls.
  private var retired: [WorkerProcess] = []
  private let watch: WorkerWatch
  private var queue = WorkerQueue()
  private var paced = PacedCalls()
  private var readTimer: LoopTimer?
  private var lastID = 0
  /// How the last process that went down did; what a call that need not wait is told.
  private var lastDeath = ""
  private var isFailing = false
  private(set) var isClosing = false
  private var whenClosed: (@Sendable () -> Void)?
  private lazy var strays = try? BackgroundThread("worker-strays")
  private var closingTimer: LoopTimer?
  // Read by other threads, for `GET /status`.
  private let running = Atomic<Int>(0)
  private let restarts = Atomic<Int>(0)

  /// Any thread. Nothing runs before `start()`.
  init(_ specification: WorkerSpecification, on loop: EventLoop, log: Log, ownGate: GateContext? = nil) {
    self.ownGate = ownGate ?? .standalone(on: loop)
    (self.specification, self.loop, self.log) = (specification, loop, log)
    watch = WorkerWatch(specification.bounds, on: loop)
    if !specification.startsOnDemand { processes = (1...specification.processes).map { WorkerProcess($0, of: self) } }
  }

  /// Any thread.
  func start() {
    startNext(0)
    loop.execute { [self] in
      watch.start { [weak self] in
        (self.map { $0.processes + $0.retired } ?? []).compactMap { process in
          if case .up(let child) = process.state { (process, child) } else { nil }
        }
      }
    }
  }

  /// One in each turn: each costs the loop about a millisecond.
  private func startNext(_ place: Int) {
    guard place < processes.count else { return }
    loop.execute { [self] in
      processes[place].start()
      startNext(place + 1)
    }
  }

  /// Any thread: how many processes are up, and how often one was started again.
  var counts: (running: Int, restarts: Int) {
    (running.load(ordering: .relaxed), restarts.load(ordering: .relaxed))
  }

  /// Ends what a process has left behind, in whatever session; without a thread for that it stays until the node ends.
  func endStrays(of mark: ProcessMark) {
    strays?.run { [patience = specification.limits.killPatience] in
      StrayProcesses.terminate(with: mark, gracePeriod: patience)
    }
  }

  // MARK: Calls

  func submit(_ call: WorkerCall, _ continuation: WorkerCall.Continuation) {
    let wasStopped = if case .stopped = call.state { true } else { false }
    call.wait(continuation, at: queue.append(call))
    if wasStopped { stop(call) }
    fill()
  }

  func stop(_ call: WorkerCall) {
    guard !call.isStopped else { return }
    call.markStopped()
    switch call.state {
    case .waiting(_, let place):
      queue.remove(at: place)
      drop(call)
    case .parked: drop(call)
    case .held(_, let process, _): process.stop(call)
    case .new, .stopped, .over: break
    }
  }

  private func drop(_ call: WorkerCall) {
    endPacing(of: call)
    call.finish(.stopped(mayHaveTakenEffect: false, message: WorkerWords.stillQueued(specification)))
    if call.ticket != nil { loop.execute { [self] in fill() } }
  }

  /// Whether the call's rate limit lets it start now. If not, it returns to the queue when it may. A call whose key
  /// is paused returns to its task, which waits.
  private func mayStart(_ call: WorkerCall) -> Bool {
    guard call.gateContext?.remainingPause == nil else {
      endPacing(of: call)
      call.finish(.paused)
      return false
    }
    guard let ticket = call.ticket else { return true }
    guard paced.leads(call, ticket) else { return false }
    let isGranted = ticket.start { [weak self, weak call] in
      guard let self, let call else { return }
      unpark(call)
      fill()
    }
    if !isGranted { call.park(at: nil) }
    return isGranted
  }

  private func unpark(_ call: WorkerCall) {
    if case .parked(let continuation, _) = call.state { call.wait(continuation, at: queue.prepend(call)) }
  }

  private func endPacing(of call: WorkerCall) { if let next = paced.remove(call) { unpark(next) } }

  var isIdle: Bool { callCount == 0 && paced.isEmpty }

  /// Queued, or held by a process.
  private var callCount: Int { (processes + retired).reduce(queue.count) { $0 + $1.heldCount } }

  /// Starts a process for each call, up to their number, and one per call of this function to bound the turn.
  private func startOnDemand() {
    guard specification.startsOnDemand, !isClosing, processes.count < specification.processes,
      processes.count < callCount
    else { return }
    let process = WorkerProcess(processes.count + 1, of: self)
    processes.append(process)
    loop.execute { [self] in withExtendedLifetime(self) { process.start() } }
  }

  /// Replaces a process that runs a task which cannot be stopped. Beyond the limit, it serves on until there is room.
  func retire(_ process: WorkerProcess) {
    guard !isClosing, retired.count < Limits.workersRetiring,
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
    var free = processes.filter(\.hasRoom)
    if specification.startsOnDemand, processes.contains(where: \.isLoading) {
      // The first process to load must not take the share of the others: tasks that compute would use one core.
      let share = (callCount + processes.count - 1) / processes.count
      free.removeAll { $0.heldCount >= share }
    }
    guard call.ticket != nil, !free.isEmpty else { return free.min { $0.heldCount < $1.heldCount } }
    if let process = free.sorted(by: { $0.heldCount < $1.heldCount }).first(where: { $0.isReading() }) {
      return process
    }
    // The kernel does not report that a pipe has become empty.
    if readTimer?.isPending != true {
      readTimer = loop.schedule(after: Limits.workerReadDelay) { [weak self] in self?.fill() }
    }
    return nil
  }

  /// A request outside any task, as from an initializer, passes the gate of a coordinator that the process works for.
  func contextWithoutTask(in process: WorkerProcess) -> GateContext {
    (process.held.arbitrary ?? queue.peek() ?? paced.arbitrary)?.gateContext?.withoutTask ?? ownGate
  }

  /// A process has ended without having read it.
  func takeBack(_ call: WorkerCall) { call.wait(againAt: queue.prepend(call)) }

  /// Gives away what waits, each call to the process that has the fewest.
  func fill() {
    loop.assertCurrent()
    startOnDemand()
    while let next = queue.peek(), let process = process(for: next) {
      guard let call = queue.popFirst(), mayStart(call) else { continue }
      guard call.claim.start() else {
        stop(call)
        continue
      }
      lastID += 1
      process.give(call, id: lastID)
      endPacing(of: call)
    }
    failIfHopeless()
  }

  /// Where no process is up, and none stayed up before, waiting would be in vain.
  private func failIfHopeless() {
    if isClosing {
      failAll(TaskFailure(.rejected, "the node is stopping and its worker '\(specification.name)' has exited"))
    } else if !processes.isEmpty, processes.allSatisfy(\.isHopeless) {
      tellFailing()
      failAll(
        TaskFailure(
          .workerCrashed, WorkerWords.hopeless(specification, lastDeath: lastDeath), mayHaveTakenEffect: false))
    }
  }

  private func failAll(_ failure: @autoclosure () -> TaskFailure) {
    while let call = queue.popFirst() {
      endPacing(of: call)
      call.finish(.failed(failure()))
    }
  }

  private func tellFailing() {
    guard !isFailing else { return }
    isFailing = true
    log.error("worker_failing", ["worker": specification.name, "cause": lastDeath, "way_out": WorkerWords.wayOut])
  }

  // MARK: What the processes tell

  func noteStart(isFirst: Bool) {
    running.wrappingAdd(1, ordering: .relaxed)
    if !isFirst { restarts.wrappingAdd(1, ordering: .relaxed) }
    fill()
  }

  func noteEnd() { running.wrappingSubtract(1, ordering: .relaxed) }

  func noteAnswer() { isFailing = false }

  func noteDeath(_ how: String) {
    lastDeath = how
    failIfHopeless()
  }

  // MARK: The end

  /// Lets every process end by itself, then by a signal, then by force, and returns when all have, or when even force
  /// has not helped.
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
    let patience = limits.exitPatience + limits.killPatience + Limits.workerReapPatience
    closingTimer = loop.schedule(after: patience) { [self] in
      log.error("worker_does_not_end", ["worker": specification.name, "processes": "\(counts.running)"])
      finishClosing()
    }
    for process in processes + retired { process.close() }
    fill()
    noteClosed()
  }

  func noteClosed() {
    retired.removeAll(where: \.isClosed)
    for process in processes where process.cancels.hasOverdue { retire(process) }
    if isClosing, retired.isEmpty, processes.allSatisfy(\.isClosed) { finishClosing() }
  }

  private func finishClosing() {
    closingTimer?.cancel()
    watch.stop()
    guard let done = whenClosed else { return }
    whenClosed = nil
    // Not from within the call of a process: who waits may let go of the pool, and that call goes on.
    loop.execute(done)
  }
}
