internal import Clockwork
internal import JSON
internal import Loop
internal import Messages
internal import Synchronization

/// Runs Python tasks in worker processes. Each recently used program (uploaded code plus a concurrency engine) has its
/// own `WorkerPool`, so different versions of a script can run concurrently. A call is the request to run one task.
///
/// Guarded by: the thread of `loop`, except for `summary`.
final class PythonPrograms: WorkerBackend, @unchecked Sendable {
  private struct Entry {
    let pool: WorkerPool
    var usedAt: Instant
  }

  /// The totals over all programs, for `GET /status`.
  private struct Summary {
    var tasksPerProcess: Int
    var running = 0
    var restarts = 0
  }

  private static let maxPrograms = 32

  let loop: EventLoop
  /// The files of the uploaded code.
  let store: CodeStore
  private let settings: PythonSettings
  private let log: Log
  /// The rate limiter for tasks that no coordinator sent.
  private let defaultGate: GateContext?
  private var entries: [PythonProgram: Entry] = [:]
  /// The hash of the most recently received code, whose processes keep running while idle because they hold its global
  /// variables. Set only if the node serves just the client program that started it.
  private var latestCode: String?
  /// Pools that are shutting down. A pool is removed once its processes have exited.
  private var closing: [ObjectIdentifier: WorkerPool] = [:]
  /// Calls that wait because the maximum number of programs is in use. `tick()` submits them again every second.
  private var waiting: [(WorkerCall, WorkerCall.Continuation)] = []
  /// Resumes `close()` once `closing` is empty.
  private var onClosed: (() -> Void)?
  private var isClosed = false
  private var timer: LoopTimer?
  /// A snapshot for `GET /status`, which is served on another loop.
  private let summary: Mutex<Summary>

  init(_ runtime: PythonRuntime, on loop: EventLoop, log: Log, defaultGate: GateContext?) {
    self.defaultGate = defaultGate
    settings = runtime.settings
    store = runtime.store
    self.loop = loop
    self.log = log
    summary = Mutex(Summary(tasksPerProcess: runtime.settings.tasksPerProcess(.threads)))
  }

  /// Starts the periodic maintenance. Can be called from any thread.
  func start() { loop.execute { [self] in tick() } }

  func submit(_ call: WorkerCall, _ continuation: WorkerCall.Continuation) {
    if case .stopped = call.state {
      return continuation.resume(
        returning: .stopped(mayHaveTakenEffect: false, message: "no process had received the task"))
    }
    guard !isClosed, let program = call.program else {
      return continuation.resume(returning: .failed(TaskFailure(.rejected, "the node is shutting down")))
    }
    // There is no pool if the maximum number of programs is running and all of them are busy. The call then waits.
    pool(for: program, firstCall: call)?.submit(call, continuation) ?? waiting.append((call, continuation))
  }

  /// Cancels a call. A call without a pool is only marked, and ends when it is submitted again.
  func stop(_ call: WorkerCall) { call.program.flatMap { entries[$0] }?.pool.stop(call) ?? call.markStopped() }

  /// Returns the program's pool, and creates it if needed. At the limit of programs, closes the least recently used
  /// idle pool first, and returns nil if no pool is idle.
  private func pool(for program: PythonProgram, firstCall: WorkerCall) -> WorkerPool? {
    if let pool = entries[program]?.pool {
      entries[program]?.usedAt = loop.now
      return pool
    }
    if entries.count == Self.maxPrograms {
      let idle = entries.filter { $0.value.pool.isIdle }
      guard let oldest = idle.min(by: { $0.value.usedAt < $1.value.usedAt }) else { return nil }
      close(oldest.key)
    }
    if settings.isLocal, !entries.keys.contains(where: { $0.code == program.code }) { latestCode = program.code }
    // The process imports the first call's function before it sends its hello message, so that the import does not
    // count toward any task's timeout.
    let commandWords = [
      settings.interpreter, store.path(of: program.code), program.engine.rawValue,
      firstCall.arguments["function"]?.string.map { String($0.prefix(500).filter { $0 != "\0" }) } ?? "",
    ]
    var worker = WorkerSpecification(
      name: ShippedCode.taskType, command: "exec " + commandWords.map(Shell.quoted).joined(separator: " "))
    worker.processes = settings.processes
    worker.tasksPerProcess = settings.tasksPerProcess(program.engine)
    worker.resourceLimits = settings.resourceLimits
    worker.startsOnDemand = true
    let pool = WorkerPool(worker, on: loop, log: log, defaultGate: defaultGate)
    entries[program] = Entry(pool: pool, usedAt: loop.now)
    pool.start()
    summarize()
    return pool
  }

  /// Runs once a second. Closes the pools that have been idle for too long, retries waiting calls, and evicts unused
  /// code.
  private func tick() {
    guard !isClosed else { return }
    for (program, entry) in entries {
      _ = store.touch(program.code)
      if !entry.pool.isIdle {
        entries[program]?.usedAt = loop.now
      } else if program.code != latestCode, loop.now - entry.usedAt > settings.idleLifetime {
        close(program)
      }
    }
    resubmitWaiting()
    // Evict code only when all programs are idle, because a queued call may still need an attachment (a pickled
    // function) that was last touched long ago.
    if entries.values.allSatisfy({ loop.now - $0.usedAt > settings.idleLifetime }) { store.evictUnused() }
    summarize()
    timer = loop.schedule(after: .seconds(1)) { [weak self] in self?.tick() }
  }

  private func resubmitWaiting() {
    for (call, continuation) in exchange(&waiting, with: []) { submit(call, continuation) }
  }

  /// Updates `summary`. The coordinator sees all programs as one worker, whose tasks per process is the maximum over
  /// the programs.
  private func summarize() {
    let pools = entries.values.map(\.pool)
    let new = Summary(
      tasksPerProcess: pools.map(\.specification.tasksPerProcess).max() ?? settings.tasksPerProcess(.threads),
      running: pools.reduce(0) { $0 + $1.counts.running }, restarts: pools.reduce(0) { $0 + $1.counts.restarts })
    summary.withLock { $0 = new }
  }

  /// Writes one element of `workers` in `GET /status`. Can be called from any thread.
  func writeStatus(into array: inout JSONWriter) {
    let summary = summary.withLock { $0 }
    array.object {
      $0.member("name", ShippedCode.taskType)
      $0.member("processes", settings.processes)
      $0.member("tasks_per_process", summary.tasksPerProcess)
      $0.member("running", summary.running)
      $0.member("restarts", summary.restarts)
    }
  }

  // MARK: Shutdown

  private func close(_ program: PythonProgram) {
    guard let pool = entries.removeValue(forKey: program)?.pool else { return }
    let id = ObjectIdentifier(pool)
    closing[id] = pool
    pool.close { [self] in
      closing[id] = nil
      if closing.isEmpty { onClosed.take()?() }
    }
  }

  /// Stops all processes and deletes the uploaded code.
  func close() async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        isClosed = true
        timer?.cancel()
        resubmitWaiting()
        for program in Array(entries.keys) { close(program) }
        if closing.isEmpty { continuation.resume() } else { onClosed = { continuation.resume() } }
      }
    }
    await store.close(on: loop)
  }
}
