import Clockwork

/// A reusable Swift task that belongs to `Carriers` and runs one job at a time.
package typealias Carrier = Task<Void, Never>

/// An asynchronous job that runs from start to finish on one pooled Swift task of `Carriers`.
package protocol Carried: AnyObject, Sendable {
  /// Called just before `run`, with the Swift task that will run the job. Until `wasCarried`, canceling that task
  /// cancels the job.
  func isCarried(by carrier: Carrier)
  func run(_ isolation: isolated LoopIsolation) async
  /// Called after `run` has returned. The Swift task may now be reused for another job.
  func wasCarried()
}

/// A per-event-loop pool of reusable Swift tasks that run asynchronous jobs.
///
/// Creating a Swift task costs 1.5 µs and 1.4 KB, several times the cost of a short job. A pooled task therefore takes
/// the next queued job when it finishes one, and a new task is created only while all others are suspended in a job. A
/// bounded number of idle tasks is kept. A canceled task is never reused, because cancellation is permanent. Jobs do
/// not inherit the submitter's task-local values.
///
/// Guarded by: the event loop's thread; `start` asserts it.
package final class Carriers: @unchecked Sendable {
  /// The event loop owns this pool and outlives it.
  private unowned(unsafe) let loop: EventLoop
  @exclusivity(unchecked) private var ready = FIFO<any Carried>()
  private var idle: [UnsafeContinuation<Void, Never>] = []
  /// The tasks that were created but have not started yet. They start in creation order.
  private var newborn = FIFO<Carrier>()
  private var pumpIsDue = false
  private var isClosed = false
  /// The start time of the event loop iteration that `beganThisTurn` counts jobs for.
  private var turn = Instant.zero
  private var beganThisTurn = 0

  init(loop: EventLoop) { self.loop = loop }

  /// Queues a job. It starts soon, after the jobs that are already queued.
  package func start(_ carried: any Carried) {
    loop.assertCurrent()
    ready.append(carried)
    pumpSoon()
  }

  /// Lets the idle tasks exit. Running jobs continue.
  func close() {
    isClosed = true
    let idle = self.idle
    self.idle = []
    for carrier in idle { carrier.resume() }
  }

  private func pumpSoon() {
    guard !pumpIsDue else { return }
    pumpIsDue = true
    loop.execute { [self] in pump() }
  }

  /// Wakes or creates one pooled task. That task is enqueued on the event loop before the next `pump`, so if jobs are
  /// still queued by then, every task is suspended in a job and another one is needed.
  private func pump() {
    pumpIsDue = false
    guard !ready.isEmpty else { return }
    guard mayBegin else { return pumpNextTurn() }
    if let carrier = idle.popLast() { carrier.resume() } else { newborn.append(loop.makeCarrier()) }
    pumpSoon()
  }

  /// Whether another job may start in this iteration. The limit leaves time for the event loop's other work.
  private var mayBegin: Bool {
    if turn != loop.now { (turn, beganThisTurn) = (loop.now, 0) }
    return beganThisTurn < LoopLimits.startsPerTurn
  }

  private func pumpNextTurn() {
    pumpIsDue = true
    loop.schedule(at: loop.now) { [self] in pump() }
  }

  // MARK: Called by pooled tasks

  fileprivate func begin() -> Carrier {
    guard let me = newborn.popFirst() else { preconditionFailure("a carrier begins that nobody has made") }
    assert(withUnsafeCurrentTask { $0?.hashValue } == me.hashValue, "carriers begin in another order than that")
    return me
  }

  fileprivate func takeReady(by carrier: Carrier) -> (any Carried)? {
    guard mayBegin, let next = ready.popFirst() else { return nil }
    beganThisTurn += 1
    next.isCarried(by: carrier)
    return next
  }

  fileprivate var mayRest: Bool { !isClosed && idle.count < LoopLimits.idleCarriers }

  fileprivate func rest(_ carrier: UnsafeContinuation<Void, Never>) { idle.append(carrier) }
}

extension LoopIsolation {
  /// The main loop of a pooled task. It is split into non-inlined functions to keep its async frame small: 100,000
  /// tasks may be suspended at once, and each should fit, together with its job, in the first slab of its task
  /// allocator.
  func carry() async {
    let me = loop.carriers.begin()
    repeat {
      while let next = takeReady(by: me) {
        await next.run(self)
        next.wasCarried()
        if me.isCancelled { return }
      }
    } while await rest()
  }

  @inline(never)
  private func takeReady(by carrier: Carrier) -> (any Carried)? {
    loop.carriers.takeReady(by: carrier)
  }

  /// Suspends until the pool has another job. Returns false if the task should exit instead.
  @inline(never)
  private func rest() async -> Bool {
    guard loop.carriers.mayRest else { return false }
    await withUnsafeContinuation { loop.carriers.rest($0) }
    return loop.carriers.mayRest
  }
}
