internal import Clockwork
internal import JSON
internal import Loop
internal import Net

/// Handles the output of a worker process. Standard output carries one JSON message per line, mostly responses to calls
/// (task attempts). Standard error goes to the node's log.
///
/// A permit is the rate limiter's permission for the process to send one HTTP request.
extension WorkerProcess {
  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {
    guard stream == .output else { return speech.hear(bytes) }
    guard state.isUnderstood else { return }
    let piece = bytes.withUnsafeBufferPointer { Array($0) }
    do throws(LineSplitter.TooLong) { try lines.feed(piece) { line, _ in take(line) } } catch {
      speech.ignore(error.beginning, because: "the line has more than \(lines.limit) bytes")
      end(.misbehaviour("wrote a line of more than \(lines.limit) bytes on its standard output"))
    }
  }

  /// Parses and handles one line of standard output. A long line is parsed off the event loop.
  ///
  /// - Parameter isCut: whether the process exited before writing the line break, so that the line may be incomplete.
  func take(_ line: ArraySlice<UInt8>, isCut: Bool = false) {
    guard state.isUnderstood else { return }
    guard line.count > Limits.answerReadAtOnce else {
      return take(WorkerAnswer(line, isCut: isCut, now: WallClock.now), of: line)
    }
    linesBeingRead += 1
    // Pause reading, or further output would pile up without limit while this line is parsed.
    child?.pauseOutput()
    BackgroundThread.offloadIfLarge(line.count, on: pool.loop, { WorkerAnswer(line, isCut: isCut, now: WallClock.now) })
    {
      [self, pool] answer in
      // An idle pool may have been closed and released meanwhile.
      defer { withExtendedLifetime(pool) {} }
      linesBeingRead -= 1
      if state.isUnderstood { take(answer, of: line) }
      if linesBeingRead == 0 { wasRead() }
    }
  }

  /// Runs the work that was deferred while long lines were being parsed.
  private func wasRead() {
    let mayStop = stopsWhenRead
    stopsWhenRead = false
    if let whenRead {
      self.whenRead = nil
      return whenRead()
    }
    child?.resumeOutput()
    guard mayStop else { return }
    if held.hasStopped { end(.stop) } else { pool.fill() }
  }

  private func take(_ answer: WorkerAnswer, of line: ArraySlice<UInt8>) {
    switch answer {
    case .noise(let why): ignore(line, because: why)
    case .hello(let hello): greeted(by: hello)
    case .permit(let message): permits.take(message, owner: permitOwner)
    case .log(let id, let text):
      guard let call = held[id] else { return }
      let line = call.masked(text)
      call.output.append(line)
      speech.relay(line, of: call)
    case .stillRunning(let id, let diagnostics):
      guard let call = held[id], call.isStopped else { return }
      call.diagnostics = diagnostics
      abandon(call)
    case .answer(let id, let result):
      guard !cancels.remove(id) else { return slotFreed() }
      guard let call = held.take(id) else {
        return ignore(line, because: "this process has no task with the id \(id), or has already responded to it")
      }
      permits.release(task: id)
      noise = 0
      answers += 1
      backoff.noteAnswer()
      pool.noteAnswer()
      call.source = hello?.source
      switch result {
      case .success(var success):
        // Copy a small value, because as a slice it would keep a larger buffer alive: the chunk that also holds other
        // lines, or a long line with added tasks.
        if line.count < 65_536 || success.value.bytes.count < 65_536 { success.value = success.value.detached }
        call.finish(.answered(success))
      case .failure(let failure) where call.isStopped && hello?.takesCancel == true:
        call.diagnostics = failure.diagnostics
        call.finish(.stopped(mayHaveTakenEffect: true, message: "the worker '\(specification.name)' has stopped it"))
      case .failure(let failure):
        // Apply `Retry-After` to the task's key (usually its host) before a queued call with the same key can take the
        // slot.
        if let pause = failure.retryAfter, pause > .zero { call.gateContext?.pauseKey(for: pause) }
        speech.relayTraceback(of: failure, of: call)
        call.finish(.failed(failure))
      }
      slotFreed()
    }
  }

  private func permitOwner(_ task: Int?) -> PermitTable.Owner? {
    guard let task else { return PermitTable.Owner(context: pool.contextWithoutTask(in: self)) }
    return held[task].map {
      PermitTable.Owner(
        task: task, batch: $0.origin?.batch, context: $0.gateContext ?? pool.ownGate, noteWait: $0.noteWait)
    }
  }

  private func ignore(_ line: ArraySlice<UInt8>, because why: String) {
    speech.ignore(line, because: why)
    noise += 1
    guard noise == Limits.workerNoise else { return }
    end(.misbehaviour("wrote \(noise) lines on its standard output that were not responses"))
  }

  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {
    guard case .up = state else { return }
    switch stream {
    // The process is usually about to exit, so wait for the exit status, which is more informative.
    case .input: leave(child, "closed its standard input")
    case .output: leave(child, "closed its standard output")
    case .errors: break
    }
  }

  func childDrained(_ child: ChildProcess) { pool.fill() }
}
