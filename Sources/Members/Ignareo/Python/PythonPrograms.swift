internal import Clockwork
internal import JSON
internal import Loop
internal import Messages
internal import Synchronization

/// A `WorkerPool` for each program that has had tasks lately, so that versions of a script run side by side.
///
/// Guarded by: the thread of its loop, except for `summary`.
final class PythonPrograms: WorkerBackend, @unchecked Sendable {
  private struct Entry {
    let pool: WorkerPool
    var usedAt: Instant
  }

  private struct Summary {
    var tasksPerProcess: Int
    var running = 0
    var restarts = 0
  }

  private static let limit = 32

  let loop: EventLoop
  let store: CodeStore
  private let settings: PythonSettings
  private let log: Log
  private let ownGate: GateContext?
  private var entries: [PythonProgram: Entry] = [:]
  /// On a local cluster, the code that has arrived last. Its processes stay while idle, because they hold its globals.
  private var latestCode: String?
  /// Pools whose processes are ending. Each leaves when they have.
  private var closing: [ObjectIdentifier: WorkerPool] = [:]
  /// Calls of programs beyond the limit. Each tick submits them again.
  private var waiting: [(WorkerCall, WorkerCall.Continuation)] = []
  private var onClosed: (() -> Void)?
  private var isClosed = false
  private var timer: LoopTimer?
  /// For `GET /status`, on another loop.
  private let summary: Mutex<Summary>

  init(_ runtime: PythonRuntime, on loop: EventLoop, log: Log, ownGate: GateContext?) {
    self.ownGate = ownGate
    (settings, store, self.loop, self.log) = (runtime.settings, runtime.store, loop, log)
    summary = Mutex(Summary(tasksPerProcess: runtime.settings.tasksPerProcess(.threads)))
  }

  /// Any thread.
  func start() { loop.execute { [self] in tick() } }

  func submit(_ call: WorkerCall, _ continuation: WorkerCall.Continuation) {
    if case .stopped = call.state {
      return continuation.resume(
        returning: .stopped(mayHaveTakenEffect: false, message: "no process had received the task"))
    }
    guard !isClosed, let program = call.program else {
      return continuation.resume(returning: .failed(TaskFailure(.rejected, "the node is shutting down")))
    }
    pool(for: program, firstCall: call)?.submit(call, continuation) ?? waiting.append((call, continuation))
  }

  func stop(_ call: WorkerCall) { call.program.flatMap { entries[$0] }?.pool.stop(call) ?? call.markStopped() }

  private func pool(for program: PythonProgram, firstCall: WorkerCall) -> WorkerPool? {
    if let pool = entries[program]?.pool {
      entries[program]?.usedAt = loop.now
      return pool
    }
    if entries.count == Self.limit {
      let idle = entries.filter { $0.value.pool.isIdle }
      guard let oldest = idle.min(by: { $0.value.usedAt < $1.value.usedAt }) else { return nil }
      close(oldest.key)
    }
    if settings.isLocal, !entries.keys.contains(where: { $0.code == program.code }) { latestCode = program.code }
    // The process imports the first function before its hello, so that the import counts toward no timeout.
    let words = [
      settings.interpreter, store.path(of: program.code), program.engine.rawValue,
      firstCall.arguments["function"]?.string.map { String($0.prefix(500).filter { $0 != "\0" }) } ?? "",
    ]
    var worker = WorkerSpecification(
      name: ShippedCode.taskType, command: "exec " + words.map(Self.quoted).joined(separator: " "))
    (worker.processes, worker.tasksPerProcess) = (settings.processes, settings.tasksPerProcess(program.engine))
    (worker.bounds, worker.startsOnDemand) = (settings.bounds, true)
    let pool = WorkerPool(worker, on: loop, log: log, ownGate: ownGate)
    entries[program] = Entry(pool: pool, usedAt: loop.now)
    pool.start()
    summarize()
    return pool
  }

  private static func quoted(_ word: String) -> String {
    "'" + word.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
  }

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
    // A queued call may still need an attachment that was last touched long ago.
    if entries.values.allSatisfy({ loop.now - $0.usedAt > settings.idleLifetime }) { store.evictUnused() }
    summarize()
    timer = loop.schedule(after: .seconds(1)) { [weak self] in self?.tick() }
  }

  private func resubmitWaiting() {
    for (call, continuation) in exchange(&waiting, with: []) { submit(call, continuation) }
  }

  /// The coordinator sees one worker, with the slots of the widest program.
  private func summarize() {
    let pools = entries.values.map(\.pool)
    let new = Summary(
      tasksPerProcess: pools.map(\.specification.tasksPerProcess).max() ?? settings.tasksPerProcess(.threads),
      running: pools.reduce(0) { $0 + $1.counts.running }, restarts: pools.reduce(0) { $0 + $1.counts.restarts })
    summary.withLock { $0 = new }
  }

  /// Any thread: an element of `workers` in `GET /status`.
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

  // MARK: The end

  private func close(_ program: PythonProgram) {
    guard let pool = entries.removeValue(forKey: program)?.pool else { return }
    let id = ObjectIdentifier(pool)
    closing[id] = pool
    pool.close { [self] in
      closing[id] = nil
      if closing.isEmpty { onClosed.take()?() }
    }
  }

  /// Ends all processes, and deletes the code.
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
