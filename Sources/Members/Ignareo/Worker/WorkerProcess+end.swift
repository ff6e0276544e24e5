internal import Clockwork
internal import Loop
internal import Net

/// Handles the exit of a worker process: finishes or requeues its calls (task attempts), and decides whether and when
/// to restart the process.
extension WorkerProcess {
  func child(_ child: ChildProcess, ended end: ProcessTermination) {
    if state.isUnderstood { try? lines.finish { line, _ in take(line, isCut: true) } }
    // Responses that were written before the exit still count, so wait until they have been parsed.
    if linesBeingRead > 0 { whenRead = { [self] in settle(child, end) } } else { settle(child, end) }
  }

  private func settle(_ child: ChildProcess, _ end: ProcessTermination) {
    speech.end()
    cancels.removeAll()
    permits.releaseAll()
    let calls = held.takeAll(readBytes: child.writtenBytes - child.unreadBytes)
    let (before, story) = (state, WorkerStory(specification.name, number, child.pid, end, speech.lastLine))
    if case .leaving(_, let timer) = before { timer.cancel() }
    pool.noteEnd()
    for call in calls.read { call.finish(lost(call, story, before)) }
    giveBack(calls.unread, story, before)
    // A killed process could not clean up its children, such as browsers, which would accumulate with each timeout.
    if before.cause != nil || end.wasSignaled { pool.endStrays(of: mark) }
    startAgain(after: before, story, lost: calls.read.count)
    pool.fill()
  }

  /// The outcome of a call that the process had read but not responded to.
  private func lost(_ call: WorkerCall, _ story: WorkerStory, _ before: State) -> WorkerOutcome {
    if call.isStopped { return .stopped(mayHaveTakenEffect: true, message: story.stopped(wasRead: true)) }
    return .failed(TaskFailure(.workerCrashed, story.crash(before.cause)))
  }

  /// Requeues calls that the process never read, for another process or the restarted one. A call fails after too many
  /// requeues.
  private func giveBack(_ calls: [WorkerCall], _ story: WorkerStory, _ before: State) {
    for call in calls.reversed() {
      if call.isStopped {
        call.finish(.stopped(mayHaveTakenEffect: false, message: story.stopped(wasRead: false)))
      } else if call.returns < Limits.workerReturns {
        pool.takeBack(call)
      } else {
        call.finish(
          .failed(TaskFailure(.workerCrashed, story.unread(call.returns + 1), mayHaveTakenEffect: false)))
      }
    }
  }

  private func startAgain(after before: State, _ story: WorkerStory, lost: Int) {
    if pool.isClosing || isRetired {
      let closing = specification.startsOnDemand ? "it is idle, or the node is stopping" : "the node is stopping"
      tellLog(story, because: isRetired ? "it ran a task that could not be stopped" : closing, lost: lost)
      state = .closed
      pool.noteClosed()
    } else if case .stop? = before.cause {
      tellLog(story, because: "one of its tasks was cancelled or timed out", lost: lost)
      start()
    } else {
      backOff(after: story.how(before.cause), lost: lost)
    }
  }

  private func tellLog(_ story: WorkerStory, because why: String, lost: Int) {
    log.info(
      "worker_ended",
      [
        "worker": specification.name, "number": "\(number)", "pid": "\(story.pid)", "how": "\(story.end)",
        "cause": why, "tasks_lost": "\(lost)",
      ])
  }

  /// Logs a crash and schedules a restart after a backoff delay.
  ///
  /// - Parameter how: a phrase that completes the sentence "process N …", such as "cannot be started".
  func backOff(after how: String, lost: Int = 0) {
    let delay = backoff.noteDeath(&pool.generator)
    state = .backingOff(pool.loop.schedule(after: delay) { [weak self] in self?.start() })
    log.warning(
      "worker_down",
      [
        "worker": specification.name, "number": "\(number)", "cause": how, "tasks_lost": "\(lost)",
        "deaths_without_answer": "\(backoff.deaths)", "again_in_ms": "\(Int(delay.inMilliseconds))",
      ])
    pool.noteDeath("process \(number) \(how)")
  }
}
