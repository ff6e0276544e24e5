internal import Clockwork
internal import Loop
internal import Messages

extension LoopRunner {
  /// Runs one attempt of a task without a pool, in a batch of its own, and returns what a coordinator would receive.
  /// Call this on the loop. Cancelling the caller cancels the attempt.
  func runSingleAttempt(of task: CheckedTask) async -> (outcome: TaskOutcome, additions: TaskAdditions?) {
    let record = TaskRecord(
      id: UUIDv7(at: WallClock.now, using: &generator), serial: 1, type: TaskTypeCounts(name: task.type.name),
      checkedTask: task, owner: .node(submitter: nil), attemptsBefore: 0, createdAt: WallClock.now,
      acceptedAt: MonotonicClock.now)
    let attempt = Attempt(
      record: record, task: task, number: 1, runnerIndex: 0, pass: nil,
      startGroup: StartGroup(sender: nil, batch: .standalone()))
    let (endings, continuation) = AsyncStream<(TaskOutcome, TaskAdditions?)>.makeStream()
    let delivery: @Sendable ([AttemptReport]) -> Void = { reports in
      for case .ended(_, let outcome, let span, _) in reports { continuation.yield((outcome, span?.remarks.additions)) }
    }
    start([attempt], reportTo: delivery)
    // A task of its own keeps waiting after a cancellation, so that the attempt's cleanup ends before this call does.
    let ending = loop.spawn { await endings.first { _ in true } }
    return await withTaskCancellationHandler {
      await ending.value ?? (.cancelled, nil)
    } onCancel: {
      loop.execute { [self] in stop(attempt, .requested, reportTo: delivery) }
    }
  }
}
