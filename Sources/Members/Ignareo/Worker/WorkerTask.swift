internal import Clockwork
internal import JSON
internal import Loop
internal import Messages

/// Exposes a worker (a pool of external processes) as a task type. The type accepts any arguments, and its result is
/// the value that a process responds with.
enum WorkerTask {
  static func type(_ worker: WorkerSpecification) -> TaskType {
    TaskType(
      name: worker.name, summary: worker.summary, timeout: worker.timeout, isRepeatable: worker.isRepeatable,
      schema: JSONValue(trusted: Array("{}".utf8)[...])
    ) { arguments throws(TaskFailure) in
      PreparedTask(isRepeatable: worker.isRepeatable, waitsForSlot: true) { try await run(worker.name, arguments, $0) }
    }
  }

  private static func run(_ name: String, _ arguments: JSONValue, _ context: TaskContext) async throws -> JSONValue {
    guard let pool = context.runner.workers[name] else {
      throw TaskFailure(.rejected, "the worker '\(name)' can run only on a node")
    }
    return try await run(arguments, in: pool, isRepeatable: pool.specification.isRepeatable, context)
  }

  /// Runs one attempt in `pool`.
  ///
  /// While a `Retry-After` pauses the task's rate-limit key (usually its host), the attempt sleeps here. If such a
  /// pause begins while the attempt is queued in the pool, the outcome is `paused`, and the attempt sleeps and then
  /// queues again.
  ///
  /// `attempt.pass` is the attempt's handle on the node's rate limiter. Its `noteHold` records why the attempt is
  /// waiting: for the pause (`backoff`), or for a free process (`capacity`).
  ///
  /// - Parameter isRepeatable: the default of the task's type.
  static func run(
    _ arguments: JSONValue, of program: PythonProgram? = nil, in pool: some WorkerBackend, isRepeatable: Bool,
    _ context: TaskContext
  ) async throws -> JSONValue {
    let attempt = context.run.shared
    while true {
      while let pause = attempt.pass?.context.remainingPause {
        attempt.pass?.noteHold(.backoff)
        try await context.sleep(pause)
        attempt.pass?.noteHold(.capacity)
      }
      let call = call(arguments, of: attempt, at: pool.loop)
      call.program = program
      if !(attempt.declaredRepeatable ?? isRepeatable) { call.shardWorkers = attempt.origin?.line.workers }
      let outcome = await pool.outcome(of: call)
      attempt.pass?.onChange = nil
      attempt.remarks.worker = WorkerReport(output: call.output.text, source: call.source)
      switch outcome {
      case .paused: try await context.run.waitOutStall()
      case .succeeded(let success):
        if !success.children.isEmpty { try await add(success.children, context) }
        return success.value
      case .failed(let failure):
        // A process that was killed because of a stall has not crashed, and its task is about to be cancelled.
        if failure.code == .workerCrashed { try await context.run.waitOutStall() }
        throw failure
      case .stopped(let mayHaveTakenEffect, let message):
        guard context.cancellation == .timeout else { throw CancellationError() }
        var failure = TaskFailure(
          .timeout, "the attempt's timeout_s expired: \(message)", mayHaveTakenEffect: mayHaveTakenEffect)
        failure.diagnostics = call.diagnostics
        throw failure
      }
    }
  }

  /// Creates the call, which represents the attempt in the pool, and connects the call to the attempt's timeout and
  /// rate limits.
  private static func call(_ arguments: JSONValue, of attempt: TaskRun.Shared, at poolLoop: EventLoop) -> WorkerCall {
    let loop = attempt.runner.loop
    // The timeout starts when a process gets the call, and excludes the time that its requests wait for the rate
    // limiter.
    let call = WorkerCall(arguments) { loop.execute { attempt.begin() } }
    call.onPermitWait = { isWaiting in loop.execute { attempt.setTimeoutPaused(isWaiting) } }
    if let (startLine, index) = attempt.origin, let batch = startLine.batchID { call.origin = (batch, index) }
    call.masks = attempt.masks
    call.isStalled = { attempt.isStalled }
    call.gateContext = attempt.pass?.context
    call.ticket = attempt.pass?.delegateStart(to: poolLoop)
    attempt.pass?.onChange = { changed in poolLoop.execute { call.change(to: changed) } }
    // The shared claim decides the race between starting the call and handing the task back to the coordinator.
    attempt.startClaim = call.claim
    return call
  }

  /// Adds child tasks to the batch in chunks, yielding to the event loop between chunks.
  private static func add(_ children: [ChildTask], _ context: TaskContext) async throws {
    let buffer = try context.additions()
    for start in stride(from: 0, to: children.count, by: Limits.tasksPerTurn) {
      if start > 0 { try await context.sleep(.zero) }
      for child in children[start...].prefix(Limits.tasksPerTurn) { try buffer.add(child) }
    }
  }
}
