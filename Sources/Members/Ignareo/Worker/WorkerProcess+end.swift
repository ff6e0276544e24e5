internal import Clockwork
internal import Loop
internal import Net

/// Handles the exit of a worker process: finishes or requeues its calls (task attempts), and decides whether and when
/// to restart the process.
extension WorkerProcess {
  func child(_ child: ChildProcess, ended end: ProcessTermination) {
    if state.acceptsOutput { try? lines.finish { line, _ in take(line, isTruncated: true) } }
    // Responses that were written before the exit still count, so wait until they have been parsed.
    if linesBeingParsed > 0 { afterParsing = { [self] in handleExit(child, end) } } else { handleExit(child, end) }
  }

  private func handleExit(_ child: ChildProcess, _ end: ProcessTermination) {
    outputLogger.end()
    cancels.removeAll()
    permits.releaseAll()
    let calls = inFlight.takeAll(readBytes: child.writtenBytes - child.unreadBytes)
    let previousState = state
    let report = WorkerExitReport(specification.name, number, child.pid, end, outputLogger.lastLine)
    if case .awaitingExit(_, let timer) = previousState { timer.cancel() }
    pool.noteEnd()
    for call in calls.read { call.finish(outcomeOfLostCall(call, report, previousState)) }
    requeueUnread(calls.unread, report, previousState)
    // A killed process could not clean up its children, such as browsers, which would accumulate with each timeout.
    // `mark` is the inherited environment variable that identifies them.
    if previousState.cause != nil || end.wasSignaled { pool.endStrays(of: mark) }
    restartOrClose(after: previousState, report, lost: calls.read.count)
    pool.dispatchQueuedCalls()
  }

  /// The outcome of a call that the process had read but not responded to.
  private func outcomeOfLostCall(_ call: WorkerCall, _ report: WorkerExitReport, _ previousState: State)
    -> WorkerOutcome
  {
    if call.isStopped { return .stopped(mayHaveTakenEffect: true, message: report.stoppedMessage(wasRead: true)) }
    return .failed(TaskFailure(.workerCrashed, report.crashMessage(previousState.cause)))
  }

  /// Requeues calls that the process never read, for another process or the restarted one. A call fails after too many
  /// requeues.
  private func requeueUnread(_ calls: [WorkerCall], _ report: WorkerExitReport, _ previousState: State) {
    // Reversed, because each call goes to the front of the queue.
    for call in calls.reversed() {
      if call.isStopped {
        call.finish(.stopped(mayHaveTakenEffect: false, message: report.stoppedMessage(wasRead: false)))
      } else if call.requeueCount < Limits.maxWorkerRedeliveries {
        pool.requeue(call)
      } else {
        call.finish(
          .failed(TaskFailure(.workerCrashed, report.unreadMessage(call.requeueCount + 1), mayHaveTakenEffect: false)))
      }
    }
  }

  private func restartOrClose(after previousState: State, _ report: WorkerExitReport, lost: Int) {
    if pool.isClosing || isRetired {
      let closing = specification.startsOnDemand ? "it is idle, or the node is stopping" : "the node is stopping"
      logExit(report, because: isRetired ? "it ran a task that could not be stopped" : closing, lost: lost)
      state = .closed
      pool.noteClosed()
    } else if case .stop? = previousState.cause {
      logExit(report, because: "one of its tasks was cancelled or timed out", lost: lost)
      start()
    } else {
      backOff(after: report.summary(previousState.cause), lost: lost)
    }
  }

  private func logExit(_ report: WorkerExitReport, because reason: String, lost: Int) {
    log.info(
      "worker_ended",
      [
        "worker": specification.name, "number": "\(number)", "pid": "\(report.pid)", "how": "\(report.end)",
        "cause": reason, "tasks_lost": "\(lost)",
      ])
  }

  /// Logs a crash and schedules a restart after a backoff delay.
  ///
  /// - Parameter how: a phrase that completes the sentence "process N …", such as "cannot be started".
  func backOff(after how: String, lost: Int = 0) {
    let delay = backoff.noteCrash(&pool.generator)
    state = .backingOff(pool.loop.schedule(after: delay) { [weak self] in self?.start() })
    log.warning(
      "worker_down",
      [
        "worker": specification.name, "number": "\(number)", "cause": how, "tasks_lost": "\(lost)",
        "deaths_without_answer": "\(backoff.consecutiveCrashes)", "again_in_ms": "\(Int(delay.inMilliseconds))",
      ])
    pool.noteCrash("process \(number) \(how)")
  }
}
