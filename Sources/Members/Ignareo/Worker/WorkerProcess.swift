internal import Clockwork
internal import Glibc
internal import JSON
internal import Loop
internal import Net

/// Supervises one process of a worker (a task type that an external command runs). Starts the child process, sends it
/// calls (task attempts) as JSON lines, reads its responses, and restarts it after it exits.
///
/// A permit is the rate limiter's permission for the child process to send one HTTP request. To stop a call means to
/// end it early, because its task was cancelled or timed out.
///
/// Guarded by: the thread of the pool's loop.
final class WorkerProcess: ChildProcessDelegate, @unchecked Sendable {
  enum State {
    /// Not started yet.
    case new
    case up(ChildProcess)
    /// The process's standard input or output is closed. The process has until the timer fires to exit by itself.
    case awaitingExit(ChildProcess, LoopTimer)
    /// The node is terminating the process.
    case terminating(ChildProcess, TerminationCause)
    /// The process has crashed or could not be started, and is restarted when the timer fires.
    case backingOff(LoopTimer)
    case closed
  }

  /// Why the node terminates a process.
  enum TerminationCause {
    /// One of the process's calls was cancelled or timed out, and could not be stopped in any other way.
    case stop
    /// The process broke the protocol or a limit. The string completes the sentence "the process …".
    case misbehaviour(String)
  }

  /// The position of this process in its pool, starting at 1.
  let number: Int
  unowned let pool: WorkerPool
  let specification: WorkerSpecification
  let log: Log
  /// Forwards the process's standard error and other output to the node's log.
  let outputLogger: WorkerOutputLogger
  var state = State.new
  /// The calls that have been sent to the process and have no response yet.
  var inFlight = InFlightCalls()
  /// The calls for which a cancel message has been sent, and that the process has not responded to.
  var cancels = PendingCancels()
  /// The non-repeatable tasks of coordinators that the process may be running, by ID. Includes abandoned ones.
  var shardEntries: [Int: ShardWorkers.Entry] = [:]
  /// The permits that the child process has requested or holds.
  private(set) lazy var permits = PermitTable(on: pool.loop) { [weak self] in self?.reply($1, to: $0) }
  /// Detects a process that keeps asking for permits without reading the node's replies.
  private var unreadReplies = UnreadReplies()
  /// The message in which the current child process reported that it is ready. Nil until that message arrives.
  private(set) var hello: WorkerHello?
  /// Terminates a process that starts on demand if its `hello` does not arrive in time.
  private var helloTimer: LoopTimer?
  /// Whether the pool has replaced this process. A retired process is terminated once its remaining calls have
  /// finished.
  var isRetired = false
  /// Splits the process's standard output into lines.
  var lines: LineSplitter
  /// The number of long output lines that are being parsed off the event loop.
  var linesBeingParsed = 0
  /// Handles the process's exit once those long lines have been parsed.
  var afterParsing: (() -> Void)?
  /// Whether terminating the process to stop a call is deferred until the long lines have been parsed, because one of
  /// them may be that call's response.
  var stopsAfterParsing = false
  /// The number of invalid output lines since the last response.
  var invalidLineCount = 0
  /// Counts consecutive crashes, and computes the delay before each restart.
  var backoff: WorkerBackoff
  private var launchCount = 0
  /// The last time at which the process was seen to have read all of its input.
  private var caughtUpAt = Instant.zero
  /// An inherited environment variable that identifies the descendants of the current child process.
  private(set) var mark = WorkerPools.mark
  /// The total number of responses, across restarts.
  var responseCount = 0

  init(_ number: Int, of pool: WorkerPool) {
    self.number = number
    self.pool = pool
    specification = pool.specification
    log = pool.log
    outputLogger = WorkerOutputLogger(specification, number: number, loop: pool.loop, log: log)
    lines = LineSplitter(limit: specification.limits.maxLineBytes)
    backoff = WorkerBackoff(specification.limits)
  }

  var inFlightCount: Int { inFlight.count }

  /// The running child process, if any.
  var child: ChildProcess? {
    switch state {
    case .up(let child), .awaitingExit(let child, _), .terminating(let child, _): child
    case .new, .backingOff, .closed: nil
    }
  }

  /// Whether the process can accept another call now. A process that is not reading its input accepts none.
  var hasCapacity: Bool {
    guard case .up(let child) = state, afterParsing == nil, !stopsAfterParsing, !isLoading else { return false }
    return inFlight.count + cancels.abandonedCount < specification.tasksPerProcess && !child.isCongested
      && !outputLogger.secrets.isFull
  }

  /// Whether the process starts on demand and has not sent its `WorkerHello` yet. It gets no calls until then.
  var isLoading: Bool {
    switch state {
    case .new, .up: specification.startsOnDemand && hello == nil
    case .awaitingExit, .terminating, .backingOff, .closed: false
    }
  }

  /// Whether the process keeps up with its input, so that a new call would start promptly. A process that is loading or
  /// blocked would later read its calls in one burst.
  func isReading() -> Bool {
    if pool.loop.now - caughtUpAt < Limits.workerReadDelay { return true }
    guard child?.hasUnreadInput == false else { return false }
    caughtUpAt = pool.loop.now
    return true
  }

  /// Whether the process is down after several consecutive crashes with no response in between.
  var isCrashLooping: Bool {
    guard case .backingOff = state else { return false }
    return backoff.isCrashLooping
  }

  // MARK: Start

  func start() {
    switch state {
    case .new, .backingOff, .terminating: break
    case .up, .awaitingExit, .closed: return
    }
    var command = ProcessCommand.shell(
      specification.command,
      environment: ProcessCommand.environment(
        setting: [
          ("IGNAREO_WORKER", specification.name), ("IGNAREO_WORKER_NUMBER", "\(number)"),
          WorkerPools.mark.environmentVariable,
          // Workers may test these documented variables before they use a feature.
          ("IGNAREO_WORKER_CAN_ADD", "1"),
          ("IGNAREO_WORKER_PROTOCOL", "2"),
          ("IGNAREO_WORKER_PERMITS", "1"),
        ],
        // Without an explicit list of variables, the process inherits all of them except the node's token.
        without: specification.resourceLimits.environment == nil ? ["IGNAREO_TOKEN"] : [],
        only: specification.resourceLimits.environment
      ))
    mark = WorkerPools.nextMark()
    command.mark = mark
    command.openFileLimit = specification.resourceLimits.openFiles
    command.input = .pipe
    command.output = .pipe
    command.errors = .pipe
    command.parentDeathSignal = SIGTERM
    lines = LineSplitter(limit: specification.limits.maxLineBytes)
    invalidLineCount = 0
    hello = nil
    unreadReplies = UnreadReplies()
    do throws(LoopError) {
      let child = try ChildProcess(command, on: pool.loop)
      child.delegate = self
      state = .up(child)
      outputLogger.begin(pid: child.pid)
      log.info("worker_started", ["worker": specification.name, "number": "\(number)", "pid": "\(child.pid)"])
      if specification.startsOnDemand { awaitHello(from: child) }
      pool.processDidStart(isFirst: launchCount == 0)
      launchCount += 1
    } catch {
      backOff(after: "cannot be started: \(error)")
    }
  }

  private func awaitHello(from child: ChildProcess) {
    helloTimer?.cancel()
    helloTimer = pool.loop.schedule(after: Limits.workerHelloTimeout) { [weak self, weak child] in
      guard child?.hasEnded == false else { return }
      self?.terminate(.misbehaviour("had not loaded its code after \(Int(Limits.workerHelloTimeout.inSeconds)) s"))
    }
  }

  func didReceiveHello(from hello: WorkerHello) {
    helloTimer?.cancel()
    self.hello = hello
    pool.dispatchQueuedCalls()
  }

  // MARK: Calls

  func send(_ call: WorkerCall, id: Int) {
    guard case .up(let child) = state else { preconditionFailure("a call was given to a process that is \(state)") }
    call.hold(by: self, id: id)
    if let workers = call.shardWorkers { shardEntries[id] = .init(ProcessTree(child, mark: mark), in: workers) }
    child.write { bytes in
      var writer = JSONWriter()
      writer.object {
        $0.member("id", "\(id)")
        $0.member("args", call.arguments)
      }
      writer.endLine()
      bytes += writer.bytes
    }
    inFlight.add(call, id: id, lineEnd: child.writtenBytes)
    for mask in call.masks { outputLogger.secrets.add(mask) }
    guard outputLogger.secrets.isFull else { return }
    // Deferred, because the pool is dispatching, and starting the replacement would reenter that.
    pool.loop.execute { [self, pool] in
      if outputLogger.secrets.isFull, inFlight.count > 0 { pool.retire(self) }
    }
  }

  private func reply(_ reply: PermitReply, to permit: Int) {
    guard let child else { return }
    child.write { $0 += reply.line(for: permit) }
    if unreadReplies.overflows(isCongested: child.isCongested) {
      terminate(.misbehaviour("asked for permits without reading the replies"))
    }
  }

  // MARK: Ending

  /// Sends a cancel message for the call. A process that does not support cancel messages is terminated instead, but
  /// only after any pending long lines have been parsed, because one of them may be the call's response.
  func stop(_ call: WorkerCall) {
    guard hello?.supportsCancel == true, case .up(let child) = state else {
      if linesBeingParsed == 0 { terminate(.stop) } else { stopsAfterParsing = true }
      return
    }
    let id = call.id
    child.write { $0 += "{\"cancel\":\"\(id)\"}\n".utf8 }
    let timer = pool.loop.schedule(after: specification.limits.cancelGracePeriod) { [weak self] in
      guard let self else { return }
      if let call = inFlight[id] { abandon(call) }
      // The grace period has expired, so the process must be terminated. If it has other calls, the pool starts a
      // replacement first, and lets those calls finish.
      if inFlight.count > 0 { pool.retire(self) } else { terminate(.stop) }
    }
    cancels.add(id, timer: timer)
  }

  /// Finishes a stopped call even though the process is still running it.
  func abandon(_ call: WorkerCall) {
    _ = inFlight.take(call.id)
    cancels.abandon(call.id)
    permits.release(task: call.id)
    let message = "the worker '\(specification.name)' could not stop the task; its process exits after its other tasks"
    call.finish(.stopped(mayHaveTakenEffect: true, message: message))
    slotFreed()
  }

  /// Call this when a call has ended. Dispatches queued calls, and terminates the process if it runs only abandoned
  /// calls, which could not be stopped, or can take no more secrets.
  func slotFreed() {
    // `hasOverdue` means that a cancelled task is still running after its grace period.
    if inFlight.count == 0, isRetired || cancels.hasOverdue || outputLogger.secrets.isFull { terminate(.stop) }
    pool.dispatchQueuedCalls()
  }

  /// Terminates the process, unless it is not running or is already being terminated.
  func terminate(_ cause: TerminationCause) {
    let child: ChildProcess
    switch state {
    case .up(let running): child = running
    case .awaitingExit(let leaving, let timer):
      timer.cancel()
      child = leaving
    case .new, .terminating, .backingOff, .closed: return
    }
    state = .terminating(child, cause)
    child.terminate(gracePeriod: specification.limits.killGracePeriod)
  }

  /// Gives a process that can no longer serve calls a grace period to exit, and terminates it afterward.
  func awaitExit(_ child: ChildProcess, _ reason: String) {
    let timer = pool.loop.schedule(after: specification.limits.exitGracePeriod) { [weak self] in
      self?.terminate(.misbehaviour(reason))
    }
    state = .awaitingExit(child, timer)
  }

  /// Closes the process's standard input because the pool is closing, so that the process can exit by itself.
  func close() {
    switch state {
    case .new: state = .closed
    case .backingOff(let timer):
      timer.cancel()
      state = .closed
    case .up(let child):
      child.closeInput()
      awaitExit(child, "did not exit after its standard input was closed")
    case .awaitingExit, .terminating, .closed: break
    }
  }

  var isClosed: Bool { if case .closed = state { true } else { false } }
}

extension WorkerProcess.State {
  /// Why the node terminated the process, or nil if the node did not terminate it.
  var cause: WorkerProcess.TerminationCause? {
    if case .terminating(_, let cause) = self { cause } else { nil }
  }

  /// Whether the process's output should still be parsed. False once the process is being terminated for misbehavior,
  /// such as an oversized line or too many invalid lines.
  var acceptsOutput: Bool {
    if case .misbehaviour? = cause { false } else { true }
  }
}
