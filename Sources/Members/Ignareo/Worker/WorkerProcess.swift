internal import Clockwork
internal import Glibc
internal import JSON
internal import Loop
internal import Net

/// One of a worker's processes: starts it, gives it calls, hears its answers, and starts it again when it has ended.
///
/// Guarded by: the thread of the pool's loop.
final class WorkerProcess: ChildProcessDelegate, @unchecked Sendable {
  enum State {
    /// Not started yet.
    case new
    case up(ChildProcess)
    /// No answer can come any more, or no call can go there: until the timer it may end by itself.
    case leaving(ChildProcess, LoopTimer)
    /// Told to end by us.
    case ending(ChildProcess, Cause)
    case backingOff(LoopTimer)
    case closed
  }

  enum Cause {
    /// A call that it held was told to stop, and could not be stopped otherwise.
    case stop
    /// What it did, without its subject.
    case misbehaviour(String)
  }

  /// From 1.
  let number: Int
  unowned let pool: WorkerPool
  let specification: WorkerSpecification
  let log: Log
  let speech: WorkerSpeech
  var state = State.new
  var held = HeldCalls()
  var cancels = PendingCancels()
  private(set) lazy var permits = PermitTable(on: pool.loop) { [weak self] in self?.reply($1, to: $0) }
  private var unreadReplies = UnreadReplies()
  /// Nil until the current child process has sent its hello.
  private(set) var hello: WorkerHello?
  private var helloTimer: LoopTimer?
  /// It has been replaced in its pool, and ends when its other calls have.
  var isRetired = false
  var lines: LineSplitter
  /// Long ones that are read beside the loop, and what has to wait for them: the process has ended, or is to end for a
  /// call that one of them may answer.
  var linesBeingRead = 0
  var whenRead: (() -> Void)?
  var stopsWhenRead = false
  /// Lines that were no answers, since the last one.
  var noise = 0
  var backoff: WorkerBackoff
  private var starts = 0
  /// When it was last seen to have read all of its input.
  private var caughtUpAt = Instant.zero
  /// Of what its present life has started.
  private(set) var mark = WorkerPools.mark
  /// That it has given, over all its lives.
  var answers = 0

  init(_ number: Int, of pool: WorkerPool) {
    self.number = number
    self.pool = pool
    (specification, log) = (pool.specification, pool.log)
    speech = WorkerSpeech(specification, number: number, loop: pool.loop, log: log)
    lines = LineSplitter(limit: specification.limits.lineBytes)
    backoff = WorkerBackoff(specification.limits)
  }

  var heldCount: Int { held.count }

  /// Nil where none runs.
  var child: ChildProcess? {
    switch state {
    case .up(let child), .leaving(let child, _), .ending(let child, _): child
    case .new, .backingOff, .closed: nil
    }
  }

  /// Whether it takes one more call just now: one that does not read what it was given takes none.
  var hasRoom: Bool {
    guard case .up(let child) = state, whenRead == nil, !stopsWhenRead, !isLoading else { return false }
    return held.count + cancels.abandonedCount < specification.tasksPerProcess && !child.isCongested
  }

  /// Whether it starts on demand, and will take calls after its `WorkerHello`.
  var isLoading: Bool {
    switch state {
    case .new, .up: specification.startsOnDemand && hello == nil
    case .leaving, .ending, .backingOff, .closed: false
    }
  }

  /// Whether a call would start soon. A process that is loading or blocked would later read its calls in one burst.
  func isReading() -> Bool {
    if pool.loop.now - caughtUpAt < Limits.workerReadDelay { return true }
    guard child?.hasUnreadInput == false else { return false }
    caughtUpAt = pool.loop.now
    return true
  }

  /// Whether it is down, as it was several times before, without an answer in between.
  var isHopeless: Bool {
    guard case .backingOff = state else { return false }
    return backoff.isHopeless
  }

  // MARK: Start

  func start() {
    switch state {
    case .new, .backingOff, .ending: break
    case .up, .leaving, .closed: return
    }
    var command = ProcessCommand.shell(
      specification.command,
      environment: ProcessCommand.environment(
        setting: [
          ("IGNAREO_WORKER", specification.name), ("IGNAREO_WORKER_NUMBER", "\(number)"),
          WorkerPools.mark.environmentVariable,
          // Released nodes ignore a response's `add`.
          ("IGNAREO_WORKER_CAN_ADD", "1"),
          // Released nodes take `hello` for noise, and a `log` line for a response.
          ("IGNAREO_WORKER_PROTOCOL", "2"),
          // Released nodes take a request for a permit for the task's response.
          ("IGNAREO_WORKER_PERMITS", "1"),
        ],
        without: specification.bounds.environment == nil ? ["IGNAREO_TOKEN"] : [],
        only: specification.bounds.environment
      ))
    mark = WorkerPools.nextMark()
    command.mark = mark
    command.openFileLimit = specification.bounds.openFiles
    (command.input, command.output, command.errors) = (.pipe, .pipe, .pipe)
    command.parentDeathSignal = SIGTERM
    lines = LineSplitter(limit: specification.limits.lineBytes)
    (noise, hello, unreadReplies) = (0, nil, UnreadReplies())
    do throws(LoopError) {
      let child = try ChildProcess(command, on: pool.loop)
      child.delegate = self
      state = .up(child)
      speech.begin(pid: child.pid)
      log.info("worker_started", ["worker": specification.name, "number": "\(number)", "pid": "\(child.pid)"])
      if specification.startsOnDemand { awaitHello(from: child) }
      pool.noteStart(isFirst: starts == 0)
      starts += 1
    } catch {
      backOff(after: "cannot be started: \(error)")
    }
  }

  private func awaitHello(from child: ChildProcess) {
    helloTimer?.cancel()
    helloTimer = pool.loop.schedule(after: Limits.workerHelloPatience) { [weak self, weak child] in
      guard child?.hasEnded == false else { return }
      self?.end(.misbehaviour("had not loaded its code after \(Int(Limits.workerHelloPatience.inSeconds)) s"))
    }
  }

  func greeted(by hello: WorkerHello) {
    helloTimer?.cancel()
    self.hello = hello
    pool.fill()
  }

  // MARK: Calls

  func give(_ call: WorkerCall, id: Int) {
    guard case .up(let child) = state else { preconditionFailure("a call was given to a process that is \(state)") }
    call.hold(by: self, id: id)
    child.write { bytes in
      var writer = JSONWriter()
      writer.object {
        $0.member("id", "\(id)")
        $0.member("args", call.arguments)
      }
      writer.endLine()
      bytes += writer.bytes
    }
    held.add(call, id: id, lineEnd: child.writtenBytes)
  }

  private func reply(_ reply: PermitReply, to permit: Int) {
    guard let child else { return }
    child.write { $0 += reply.line(for: permit) }
    if unreadReplies.overflows(isCongested: child.isCongested) {
      end(.misbehaviour("asked for permits without reading the replies"))
    }
  }

  // MARK: Ending

  /// Sends a cancel message. A process that takes none is ended, but not while it may have answered the call already.
  func stop(_ call: WorkerCall) {
    guard hello?.takesCancel == true, case .up(let child) = state else {
      if linesBeingRead == 0 { end(.stop) } else { stopsWhenRead = true }
      return
    }
    let id = call.id
    child.write { $0 += "{\"cancel\":\"\(id)\"}\n".utf8 }
    let timer = pool.loop.schedule(after: specification.limits.cancelPatience) { [weak self] in
      guard let self else { return }
      if let call = held[id] { abandon(call) }
      if held.count > 0 { pool.retire(self) } else { end(.stop) }
    }
    cancels.add(id, timer: timer)
  }

  /// Gives a stopped call its result, although the process still runs it.
  func abandon(_ call: WorkerCall) {
    _ = held.take(call.id)
    cancels.abandon(call.id)
    permits.release(task: call.id)
    let message = "the worker '\(specification.name)' could not stop the task; its process exits after its other tasks"
    call.finish(.stopped(mayHaveTakenEffect: true, message: message))
    slotFreed()
  }

  func slotFreed() {
    if held.count == 0, isRetired || cancels.hasOverdue { end(.stop) }
    pool.fill()
  }

  /// Ends the process, unless it ends already.
  func end(_ cause: Cause) {
    let child: ChildProcess
    switch state {
    case .up(let running): child = running
    case .leaving(let leaving, let timer):
      timer.cancel()
      child = leaving
    case .new, .ending, .backingOff, .closed: return
    }
    state = .ending(child, cause)
    child.terminate(gracePeriod: specification.limits.killPatience)
  }

  /// Lets it end by itself for a while: it is of no use any more.
  func leave(_ child: ChildProcess, _ why: String) {
    let timer = pool.loop.schedule(after: specification.limits.exitPatience) { [weak self] in
      self?.end(.misbehaviour(why))
    }
    state = .leaving(child, timer)
  }

  /// The node closes: no call comes any more, and the process may end by itself.
  func close() {
    switch state {
    case .new: state = .closed
    case .backingOff(let timer):
      timer.cancel()
      state = .closed
    case .up(let child):
      child.closeInput()
      leave(child, "did not exit after its standard input was closed")
    case .leaving, .ending, .closed: break
    }
  }

  var isClosed: Bool { if case .closed = state { true } else { false } }
}

extension WorkerProcess.State {
  /// Why we ended the process; nil when it ended by itself.
  var cause: WorkerProcess.Cause? {
    if case .ending(_, let cause) = self { cause } else { nil }
  }

  /// Behind a line that was too long nothing can be understood, and who has said too much is not heard.
  var isUnderstood: Bool {
    if case .misbehaviour? = cause { false } else { true }
  }
}
