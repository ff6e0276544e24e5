import Clockwork

/// A reusable Swift task that belongs to `SwiftTaskPool` and runs one job at a time.
package typealias PooledTask = Task<Void, Never>

/// An asynchronous job that runs from start to finish on one pooled Swift task of `SwiftTaskPool`.
package protocol PooledJob: AnyObject, Sendable {
  /// Called just before `run`, with the Swift task that will run the job. Until `didRun`, canceling that task
  /// cancels the job.
  func willRun(on task: PooledTask)
  func run(_ isolation: isolated LoopIsolation) async
  /// Called after `run` has returned. The Swift task may now be reused for another job.
  func didRun()
}

/// A per-event-loop pool of reusable Swift tasks that run asynchronous jobs.
///
/// Creating a Swift task costs 1.5 µs and 1.4 KB, several times the cost of a short job. A pooled task therefore takes
/// the next queued job when it finishes one, and a new task is created only if every existing task is suspended in the
/// middle of a job. A bounded number of idle tasks is kept. A canceled task is never reused, because cancellation is
/// permanent. Jobs do not inherit the submitter's task-local values.
///
/// Guarded by: the event loop's thread; `start` asserts it.
package final class SwiftTaskPool: @unchecked Sendable {
  /// The event loop owns this pool and outlives it.
  private unowned(unsafe) let loop: EventLoop
  @exclusivity(unchecked) private var queuedJobs = FIFO<any PooledJob>()
  private var idleTasks: [UnsafeContinuation<Void, Never>] = []
  /// The tasks that were created but have not started yet. They start in creation order.
  private var unstartedTasks = FIFO<PooledTask>()
  private var isDispatchScheduled = false
  private var isClosed = false
  /// The `loop.now` of the event loop iteration to which `startedThisIteration` applies. A different `loop.now` means
  /// that a new iteration has begun.
  private var iterationStart = Instant.zero
  private var startedThisIteration = 0

  init(loop: EventLoop) { self.loop = loop }

  /// Queues a job. It starts soon, after the jobs that are already queued.
  package func start(_ job: any PooledJob) {
    loop.assertCurrent()
    queuedJobs.append(job)
    scheduleDispatch()
  }

  /// Lets the idle tasks exit. Running jobs continue.
  func close() {
    isClosed = true
    let idleTasks = self.idleTasks
    self.idleTasks = []
    for task in idleTasks { task.resume() }
  }

  private func scheduleDispatch() {
    guard !isDispatchScheduled else { return }
    isDispatchScheduled = true
    loop.execute { [self] in dispatch() }
  }

  /// If jobs are queued, wakes or creates one pooled task and schedules another `dispatch`. The event loop runs the
  /// task before that `dispatch`, and the task keeps taking jobs until one of them suspends. So if jobs are still
  /// queued at the next `dispatch`, another task is needed.
  private func dispatch() {
    isDispatchScheduled = false
    guard !queuedJobs.isEmpty else { return }
    guard canStartJob else { return dispatchNextIteration() }
    if let task = idleTasks.popLast() { task.resume() } else { unstartedTasks.append(loop.spawnPooledTask()) }
    scheduleDispatch()
  }

  /// Whether another job may start in this iteration. The limit leaves time for the event loop's other work. The first
  /// read in a new iteration resets `startedThisIteration`.
  private var canStartJob: Bool {
    if iterationStart != loop.now {
      iterationStart = loop.now
      startedThisIteration = 0
    }
    return startedThisIteration < LoopLimits.maxJobStartsPerIteration
  }

  private func dispatchNextIteration() {
    isDispatchScheduled = true
    loop.schedule(at: loop.now) { [self] in dispatch() }
  }

  // MARK: Called by pooled tasks

  /// Removes the handle of the calling task, which has just started, from `unstartedTasks` and returns it. Tasks start
  /// in creation order, so the caller's handle is the first in that queue.
  fileprivate func takeUnstartedTask() -> PooledTask {
    guard let task = unstartedTasks.popFirst() else { preconditionFailure("an unknown pooled task started") }
    assert(withUnsafeCurrentTask { $0?.hashValue } == task.hashValue, "pooled tasks started out of order")
    return task
  }

  fileprivate func dequeueJob(on task: PooledTask) -> (any PooledJob)? {
    guard canStartJob, let next = queuedJobs.popFirst() else { return nil }
    startedThisIteration += 1
    next.willRun(on: task)
    return next
  }

  /// Whether a task without a job may stay in the pool as an idle task, instead of exiting.
  fileprivate var canPark: Bool { !isClosed && idleTasks.count < LoopLimits.maxIdlePooledTasks }

  fileprivate func park(_ task: UnsafeContinuation<Void, Never>) { idleTasks.append(task) }
}

extension LoopIsolation {
  /// The main loop of a pooled task. Its steps are separate, non-inlined functions, which keeps its async frame small.
  ///
  /// The Swift runtime allocates a task's async frames in slabs. If the frames of this loop and of the job fit in the
  /// first slab, no second slab is allocated. That saving matters because 100,000 tasks may be suspended at once.
  func runPooledTask() async {
    let task = loop.swiftTaskPool.takeUnstartedTask()
    repeat {
      while let next = dequeueJob(on: task) {
        await next.run(self)
        next.didRun()
        if task.isCancelled { return }
      }
    } while await park()
  }

  @inline(never)
  private func dequeueJob(on task: PooledTask) -> (any PooledJob)? {
    loop.swiftTaskPool.dequeueJob(on: task)
  }

  /// Suspends the calling task as an idle task until `dispatch` or `close` wakes it. Returns true if the task should
  /// look for a job. Returns false if it should exit, because the pool is closed or has enough idle tasks.
  @inline(never)
  private func park() async -> Bool {
    guard loop.swiftTaskPool.canPark else { return false }
    await withUnsafeContinuation { loop.swiftTaskPool.park($0) }
    return loop.swiftTaskPool.canPark
  }
}
