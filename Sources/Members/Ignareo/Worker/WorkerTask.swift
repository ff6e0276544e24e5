internal import JSON
internal import Loop
internal import Messages

/// A worker as a task type: any arguments, and a value that its processes answer with.
enum WorkerTask {
  static func type(_ worker: WorkerSpecification) -> TaskType {
    TaskType(
      name: worker.name, summary: worker.summary, timeout: worker.timeout, isRepeatable: worker.isRepeatable,
      schema: JSONValue(trusted: Array("{}".utf8)[...])
    ) { arguments throws(TaskFailure) in
      PreparedTask(isRepeatable: worker.isRepeatable, waitsForPlace: true) { try await run(worker.name, arguments, $0) }
    }
  }

  private static func run(_ name: String, _ arguments: JSONValue, _ context: TaskContext) async throws -> JSONValue {
    guard let pool = context.runner.workers[name] else {
      throw TaskFailure(.rejected, "the worker '\(name)' can run only on a node")
    }
    return try await run(arguments, in: pool, context)
  }

  static func run(
    _ arguments: JSONValue, of program: PythonProgram? = nil, in pool: some WorkerBackend, _ context: TaskContext
  ) async throws -> JSONValue {
    let (attempt, loop) = (context.run.shared, context.runner.loop)
    let call = WorkerCall(arguments) { loop.execute { attempt.begin() } }
    (call.program, call.masks) = (program, attempt.masks)
    if let (line, index) = attempt.origin, let batch = line.batchID { call.origin = (batch, index) }
    call.ticket = attempt.pass?.delegateStart(to: pool.loop)
    attempt.startClaim = call.claim
    let outcome = await pool.outcome(of: call)
    attempt.remarks.worker = WorkerReport(output: call.output.text, source: call.source)
    switch outcome {
    case .answered(let success):
      if !success.children.isEmpty { try await add(success.children, context) }
      return success.value
    case .failed(let failure): throw failure
    case .stopped(let mayHaveTakenEffect, let message):
      guard context.cancellation == .timeout else { throw CancellationError() }
      var failure = TaskFailure(
        .timeout, "the attempt's timeout_s expired: \(message)", mayHaveTakenEffect: mayHaveTakenEffect)
      failure.diagnostics = call.diagnostics
      throw failure
    }
  }

  private static func add(_ children: [ChildTask], _ context: TaskContext) async throws {
    let buffer = try context.additions()
    for start in stride(from: 0, to: children.count, by: Limits.tasksPerTurn) {
      if start > 0 { try await context.sleep(.zero) }
      for child in children[start...].prefix(Limits.tasksPerTurn) { try buffer.add(child) }
    }
  }
}
