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
      throw TaskFailure(.rejected, "the worker '\(name)' runs in the processes of a node, and here is none")
    }
    let (attempt, loop) = (context.run.shared, context.runner.loop)
    let call = WorkerCall(arguments) { loop.execute { attempt.begin() } }
    call.ticket = attempt.pass?.delegateStart(to: pool.loop)
    attempt.startClaim = call.claim
    switch await pool.outcome(of: call) {
    case .answered(let success):
      if !success.children.isEmpty { try await add(success.children, context) }
      return success.value
    case .failed(let failure): throw failure
    case .stopped(let mayHaveTakenEffect, let message):
      guard context.cancellation == .timeout else { throw CancellationError() }
      throw TaskFailure(
        .timeout, "the attempt's timeout_s was over: \(message)", mayHaveTakenEffect: mayHaveTakenEffect)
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
