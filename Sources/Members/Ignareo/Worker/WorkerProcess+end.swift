internal import Clockwork
internal import Loop
internal import Net

/// Handles the exit of a worker process: finishes or requeues its calls (task attempts), and decides whether and when
/// to restart the process.
extension WorkerProcess {
  func child(_ child: ChildProcess, ended termination: ProcessTermination) {
    shardEntries = [:]
    if state.acceptsOutput { try? lines.finish { line, _ in handleLine(line, isTruncated: true) } }
    // Responses that were written before the exit still count, so wait until they have been parsed.
    if linesBeingParsed > 0 {
      afterParsing = { [self] in handleExit(child, termination) }
    } else {
      handleExit(child, termination)
    }
  }

  private func handleExit(_ child: ChildProcess, _ termination: ProcessTermination) {
    let hadTooManySecrets = outputLogger.secrets.isFull
    let lastLine = outputLogger.end()
    cancels.removeAll()
    permits.releaseAll()
    let calls = inFlight.takeAll(readBytes: child.writtenBytes - child.unreadBytes)
    let previousState = state
    let report = WorkerExitReport(specification.name, number, child.pid, termination, lastLine)
    if case .awaitingExit(_, let timer) = previousState { timer.cancel() }
    pool.processDidExit()
    for call in calls.read { call.finish(outcomeOfLostCall(call, report, previousState)) }
    requeueUnread(calls.unread, report, previousState)
    // If the node terminated the process or a signal killed it, the process could not clean up its children, such as
    // browsers, which would accumulate with each timeout. `mark` is the inherited environment variable that identifies
    // them.
    if previousState.cause != nil || termination.wasSignaled { pool.terminateStrays(of: mark) }
    restartOrClose(after: previousState, report, hadTooManySecrets: hadTooManySecrets, lostCallCount: calls.read.count)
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

  private func restartOrClose(
    after previousState: State, _ report: WorkerExitReport, hadTooManySecrets: Bool, lostCallCount: Int
  ) {
    let overflow = hadTooManySecrets ? "it had received too many secrets to mask" : nil
    if pool.isClosing || isRetired {
      let closing = specification.startsOnDemand ? "it is idle, or the node is stopping" : "the node is stopping"
      let reason = isRetired ? overflow ?? "it ran a task that could not be stopped" : closing
      logExit(report, because: reason, lostCallCount: lostCallCount)
      state = .closed
      pool.removeClosedProcesses()
    } else if case .stop? = previousState.cause {
      logExit(report, because: overflow ?? "one of its tasks was cancelled or timed out", lostCallCount: lostCallCount)
      start()
    } else {
      backOff(after: report.summary(previousState.cause), lostCallCount: lostCallCount)
    }
  }

  private func logExit(_ report: WorkerExitReport, because reason: String, lostCallCount: Int) {
    log.info(
      "worker_ended",
      [
        "worker": specification.name, "number": "\(number)", "pid": "\(report.pid)", "how": "\(report.termination)",
        "cause": reason, "tasks_lost": "\(lostCallCount)",
      ])
  }

  /// Logs a crash and schedules a restart after a backoff delay.
  ///
  /// - Parameter how: a phrase that completes the sentence "process N …", such as "cannot be started".
  func backOff(after how: String, lostCallCount: Int = 0) {
    let delay = backoff.recordCrash(&pool.generator)
    state = .backingOff(pool.loop.schedule(after: delay) { [weak self] in self?.start() })
    log.warning(
      "worker_down",
      [
        "worker": specification.name, "number": "\(number)", "cause": how, "tasks_lost": "\(lostCallCount)",
        "deaths_without_answer": "\(backoff.consecutiveCrashes)", "again_in_ms": "\(Int(delay.inMilliseconds))",
      ])
    pool.processDidCrash("process \(number) \(how)")
  }
}
