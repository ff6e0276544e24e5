import CLinux
package import Clockwork
import Glibc
import Synchronization
import TLS

/// A single-threaded, epoll-based event loop that is also a Swift concurrency executor.
///
/// The loop has two executor roles: it is the `SerialExecutor` of the actors pinned to it and the `TaskExecutor` of the
/// tasks spawned on it, and it runs each job in both roles. Resuming a continuation from a loop callback then costs one
/// enqueue on this loop. If the loop had only one role, resuming would cost two enqueues or a hop through the global
/// thread pool (`HopBudgetTests` counts the enqueues). Code on the hot path of I/O uses plain callbacks on the loop's
/// thread; async functions are for multi-step control flow.
///
/// Each iteration:
/// 1. Waits in `epoll_wait` for ready file descriptors or the next timer.
/// 2. Calls the handlers of the ready file descriptors. After every `LoopLimits.eventsPerBatch` events, runs queued
///    jobs and flushes, that is, sends the data that TCP connections have queued.
/// 3. Fires expired timers, runs queued jobs, including those from other threads, and flushes again.
///
/// High-priority file descriptors (`UrgentWatches`) are also polled in the middle of a long iteration. `now` is updated
/// once per iteration.
///
/// Guarded by: atomics for the cross-thread state, including `inbox`; the loop's thread for everything else.
package final class EventLoop: SerialExecutor, TaskExecutor, @unchecked Sendable {
  /// A queued job: either a Swift concurrency job or a closure passed to `execute`.
  enum Work {
    case job(UnownedJob)
    case call(@Sendable () -> Void)
  }

  package let name: String
  /// The actor that isolates this loop's tasks. It is `lazy` only because its initializer needs `self`; `init` forces
  /// its creation.
  private(set) lazy var isolation = LoopIsolation(self)
  /// The pool of reusable Swift tasks, for short async operations that are too numerous to get a new task each.
  package private(set) lazy var swiftTaskPool = SwiftTaskPool(loop: self)
  /// The DNS resolver, created at the first lookup. Guarded by: the loop's thread.
  package lazy var resolver = Resolver(loop: self, files: .system)
  /// The work that other threads have submitted.
  private let inbox = Inbox()
  private let isStopping = Atomic<Bool>(false)
  /// The `pthread_t` of the thread that is in `run()`. It is 0 before `run()` is called and `.max` after `run()` ends.
  /// Only that thread writes it.
  private let thread = Atomic<UInt>(0)
  private let enqueues = Atomic<Int>(0)
  private let crossThreadEnqueues = Atomic<Int>(0)

  // Guarded by: the loop's thread, as are the properties below. `@exclusivity(unchecked)` turns off Swift's runtime
  // check for overlapping accesses, which costs more than the access itself. It is used only on properties that cannot
  // be accessed reentrantly.
  @exclusivity(unchecked) private var localQueue: [Work] = []
  /// The index in `localQueue` of the next job to run.
  private var localQueueHead = 0
  /// The scratch array of `removeCompletedWork`; empty between calls.
  private var completedWork: [Work] = []
  /// The number of jobs that may still run in this iteration.
  private var jobBudget = 0
  @exclusivity(unchecked) private var timers = TimerHeap()
  /// The expired timers that were removed from the heap and fire in this iteration.
  @exclusivity(unchecked) private var expiredTimers: [HeapTimer] = []
  /// The connections with output for the next flush.
  @exclusivity(unchecked) private var pendingFlushes: [TCPConnection] = []
  /// The connections that the current flush is writing to.
  private var activeFlushes: [TCPConnection] = []
  private var iterationStart = Instant.zero
  private var iterationEnd = Instant.zero
  private var lagMeter = LagMeter()
  let poller: Poller
  /// The receive buffer that all sockets and pipes of this loop share. The loop owns it. Data in it is valid only until
  /// the handler that read the data returns.
  let receiveBuffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: LoopLimits.receiveBufferBytes)

  /// - Throws: `exhausted` if the process has no file descriptor left for the epoll instance or its eventfd.
  package init(name: String) throws(LoopError) {
    self.name = name
    poller = try Poller()
    iterationStart = MonotonicClock.now
    _ = isolation
    _ = swiftTaskPool
  }

  /// The shared buffer for decrypted TLS data, allocated on first use. Like `receiveBuffer`, the loop owns it, and its
  /// contents are valid until the read handler returns.
  private(set) lazy var plaintextBuffer: UnsafeMutableRawBufferPointer = {
    hasPlaintextBuffer = true
    return .allocate(byteCount: LoopLimits.receiveBufferBytes + TLSStream.maxRecordBytes, alignment: 16)
  }()
  private var hasPlaintextBuffer = false

  deinit {
    receiveBuffer.deallocate()
    if hasPlaintextBuffer { plaintextBuffer.deallocate() }
  }

  /// Creates an event loop and runs it on a new thread.
  package static func start(name: String) throws(LoopError) -> EventLoop {
    let loop = try EventLoop(name: name)
    try loop.startThread()
    return loop
  }

  // MARK: Callable from any thread

  package var isCurrent: Bool { thread.load(ordering: .relaxed) == UInt(pthread_self()) }

  /// Traps unless called on the loop's thread. Objects that are confined to the loop call it, because no lock guards
  /// their state.
  package func assertCurrent(_ function: StaticString = #function) {
    precondition(isCurrent, "\(function) was called off the thread of loop '\(name)'")
  }

  /// Enqueues `work` on the loop. Calls from the same thread run in submission order.
  package func execute(_ work: @escaping @Sendable () -> Void) { submit(.call(work)) }

  /// Makes `run()` return soon. After the current iteration, the loop runs at most `LoopLimits.maxShutdownIterations`
  /// more iterations to finish queued jobs.
  package func stop() {
    isStopping.store(true, ordering: .releasing)
    poller.wakeUp()
  }

  /// The total number of Swift concurrency jobs enqueued on this loop, and how many of them came from other threads.
  /// Closures passed to `execute` are not counted.
  package var enqueueCounts: (all: Int, crossThread: Int) {
    (enqueues.load(ordering: .relaxed), crossThreadEnqueues.load(ordering: .relaxed))
  }

  // MARK: Executor

  package func enqueue(_ job: consuming ExecutorJob) {
    enqueues.wrappingAdd(1, ordering: .relaxed)
    submit(.job(UnownedJob(job)))
  }

  package func asUnownedSerialExecutor() -> UnownedSerialExecutor { UnownedSerialExecutor(ordinary: self) }
  package func asUnownedTaskExecutor() -> UnownedTaskExecutor { UnownedTaskExecutor(ordinary: self) }
  package func isIsolatingCurrentContext() -> Bool? { isCurrent }
  package func checkIsolated() { assertCurrent() }

  private func submit(_ work: Work) {
    if isCurrent {
      localQueue.append(work)
      return
    }
    if case .job = work { crossThreadEnqueues.wrappingAdd(1, ordering: .relaxed) }
    if inbox.push(work) { poller.wakeUp() }
  }

  // MARK: Event loop thread only

  /// The cached monotonic time at which this iteration's `epoll_wait` returned.
  package var now: Instant { iterationStart }

  /// The event loop lag: the duration of the longest recent iteration, not counting its wait in `epoll_wait`. "Recent"
  /// covers the last one to two seconds (see `LagMeter`).
  package var lag: Duration {
    assertCurrent()
    return lagMeter.peak(at: MonotonicClock.now)
  }

  /// Runs the event loop on the calling thread until `stop()` is called.
  package func run() {
    let (_, previous) = thread.compareExchange(
      expected: 0, desired: UInt(pthread_self()), ordering: .sequentiallyConsistent)
    precondition(previous == 0, "loop '\(name)' runs already")
    while !isStopping.load(ordering: .acquiring) { runIteration(canBlock: true) }
    swiftTaskPool.close()
    for _ in 0..<LoopLimits.maxShutdownIterations where hasWork { runIteration(canBlock: false) }
    // Drop the pending timers. They will never fire, and would keep what they capture, such as connections, alive.
    while timers.popExpired(at: .distantFuture) != nil {}
    // A later thread may reuse this `pthread_t`, and must not be mistaken for the loop's thread.
    thread.store(.max, ordering: .sequentiallyConsistent)
    poller.close()
  }

  private var hasWork: Bool { localQueueHead < localQueue.count || !inbox.isEmpty }

  private func runIteration(canBlock: Bool) {
    drainInbox()
    // Do not block while jobs are queued or output is waiting for a flush. Output can be waiting here because a
    // connection's delegate may write from its `connectionDrained` callback, which runs during the previous iteration's
    // last flush. No epoll event would wake the loop for that output.
    let isBusy = localQueueHead < localQueue.count || !pendingFlushes.isEmpty
    poller.wait(until: !canBlock || isBusy ? .zero : timers.earliestDeadline ?? .distantFuture, now: iterationEnd)
    iterationStart = MonotonicClock.now
    jobBudget = LoopLimits.maxJobsPerIteration
    // Run the jobs and flush the writes of each batch of events before dispatching the next batch. The data is then
    // sent while it is still in the CPU caches, and the peers can process it while this loop handles the next batch.
    poller.dispatch(afterEach: pollUrgentWatches) {
      if localQueueHead < localQueue.count { runJobs() }
      if !pendingFlushes.isEmpty { flush() }
    }
    drainInbox()
    fireTimers()
    runJobs()
    flush()
    iterationEnd = MonotonicClock.now
    lagMeter.recordIteration(iterationStart, iterationEnd)
  }

  @inline(__always)
  private func pollUrgentWatches() { poller.urgentWatches.pollIfDue(iterationStart: iterationStart) { flush() } }

  /// Fires the timers that have expired. A timer that one of them schedules waits for the next iteration, even if it is
  /// already due; otherwise a timer that reschedules itself could starve the loop.
  private func fireTimers() {
    while let timer = timers.popExpired(at: iterationStart) { expiredTimers.append(timer) }
    guard !expiredTimers.isEmpty else { return }
    for timer in expiredTimers {
      timer.fire()
      pollUrgentWatches()
    }
    expiredTimers.removeAll(keepingCapacity: expiredTimers.count < LoopLimits.maxJobsPerIteration)
  }

  /// Moves work submitted by other threads to the local queue. No wakeup is lost: a thread that pushes onto an empty
  /// inbox signals the eventfd, and that event stays pending until the next `epoll_wait`.
  private func drainInbox() {
    guard !inbox.isEmpty else { return }
    localQueue.append(contentsOf: inbox.takeAll())
  }

  private func runJobs() {
    let serial = asUnownedSerialExecutor()
    let task = asUnownedTaskExecutor()
    let end = min(localQueue.count, localQueueHead + jobBudget)
    jobBudget -= end - localQueueHead
    while localQueueHead < end {
      let work = localQueue[localQueueHead]
      localQueueHead += 1
      switch work {
      case .job(let job): job.runSynchronously(isolatedTo: serial, taskExecutor: task)
      case .call(let call): call()
      }
      pollUrgentWatches()
    }
    if localQueueHead == localQueue.count {
      removeCompletedWork(keeping: [])
    } else if localQueueHead > localQueue.count / 2 {
      removeCompletedWork(keeping: localQueue[localQueueHead...])
    }
  }

  /// Removes the jobs that have run from `localQueue`. Releasing a job's closure may run a `deinit` that appends to
  /// `localQueue`, which must not happen while that array is being modified. So the old contents are first swapped into
  /// `completedWork` and are released there. Swapping two arrays also avoids allocation.
  ///
  /// - Parameter remaining: the jobs that have not run yet. They become the new `localQueue`.
  private func removeCompletedWork(keeping remaining: ArraySlice<Work>) {
    completedWork.append(contentsOf: remaining)
    swap(&localQueue, &completedWork)
    localQueueHead = 0
    completedWork.removeAll(keepingCapacity: completedWork.capacity <= 4 * LoopLimits.maxJobsPerIteration)
  }

  /// Runs `work` on the loop, in the first iteration whose `now` is at least `delay` after this call. Event loop thread
  /// only.
  @discardableResult
  package func schedule(after delay: Duration, _ work: @escaping () -> Void) -> LoopTimer {
    schedule(at: MonotonicClock.now + delay, work)
  }

  @discardableResult
  package func schedule(at deadline: Instant, _ work: @escaping () -> Void) -> LoopTimer {
    let timer = LoopTimer(loop: self, work: work)
    insert(timer, at: deadline)
    return timer
  }

  func insert(_ timer: HeapTimer, at deadline: Instant) {
    assertCurrent()
    timers.insert(timer, at: deadline)
  }

  func remove(_ timer: HeapTimer) {
    assertCurrent()
    timers.remove(timer)
  }

  /// Registers a connection with pending output for the next flush. Deferring the output coalesces several writes to
  /// the connection into one `send`.
  func scheduleFlush(_ connection: TCPConnection) { pendingFlushes.append(connection) }

  private func flush() {
    guard !pendingFlushes.isEmpty else { return }
    // Writes made during this flush go to the next one. Swapping two arrays avoids allocation.
    swap(&pendingFlushes, &activeFlushes)
    for connection in activeFlushes { connection.flush() }
    activeFlushes.removeAll(keepingCapacity: activeFlushes.count < LoopLimits.maxJobsPerIteration)
  }
}

extension EventLoop {
  /// Starts the loop's thread, and leaks a reference so that the loop is never deallocated. Swift tasks hold unowned
  /// references to their executor, so a task that resumes after `stop()` would otherwise enqueue itself on freed
  /// memory.
  private func startThread() throws(LoopError) {
    var handle = pthread_t()
    let argument = Unmanaged.passRetained(self).toOpaque()  // Guarded by: only the new thread receives it.
    let errorNumber = pthread_create(
      &handle, nil,
      { argument in
        let loop = Unmanaged<EventLoop>.fromOpaque(argument!).takeUnretainedValue()
        _ = loop.name.withCString { shim_name_thread($0) }
        loop.run()
        return nil
      }, argument)
    guard errorNumber == 0 else { throw LoopError(errno: errorNumber, "start the thread of loop '\(name)'") }
    pthread_detach(handle)
  }
}
