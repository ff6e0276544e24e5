internal import Clockwork
internal import JSON
internal import Loop
internal import Net

/// Handles the output of a worker process. Standard output carries one JSON message per line, mostly responses to calls
/// (task attempts). Standard error goes to the node's log. A stopped call is one that was cancelled or timed out.
///
/// A permit is the rate limiter's permission for the process to send one HTTP request.
extension WorkerProcess {
  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {
    guard stream == .output else { return outputLogger.receiveStandardError(bytes) }
    guard state.acceptsOutput else { return }
    let piece = bytes.withUnsafeBufferPointer { Array($0) }
    do throws(LineSplitter.TooLong) { try lines.feed(piece) { line, _ in handleLine(line) } } catch {
      outputLogger.ignore(error.beginning, because: "the line has more than \(lines.limit) bytes")
      terminate(.misbehaviour("wrote a line of more than \(lines.limit) bytes on its standard output"))
    }
  }

  /// Parses and handles one line of standard output. A long line is parsed off the event loop.
  ///
  /// - Parameter isTruncated: whether the process exited before writing the line break, so that the line may be
  ///   incomplete.
  func handleLine(_ line: ArraySlice<UInt8>, isTruncated: Bool = false) {
    guard state.acceptsOutput else { return }
    guard line.count > Limits.maxBytesOnLoop else {
      return handle(WorkerMessage(line, isTruncated: isTruncated, now: WallClock.now), of: line)
    }
    linesBeingParsed += 1
    // Pause reading, or further output would pile up without limit while this line is parsed.
    child?.pauseOutput()
    BackgroundThread.offloadIfLarge(
      line.count, on: pool.loop, { WorkerMessage(line, isTruncated: isTruncated, now: WallClock.now) }
    ) {
      [self, pool] message in
      // An idle pool may have been closed and released meanwhile.
      defer { withExtendedLifetime(pool) {} }
      linesBeingParsed -= 1
      if state.acceptsOutput { handle(message, of: line) }
      if linesBeingParsed == 0 { didFinishParsing() }
    }
  }

  /// Runs the work that was deferred while long lines were being parsed: handling the process's exit, or terminating
  /// the process to stop a call. Both must wait, because a long line may be a call's response.
  private func didFinishParsing() {
    let hasDeferredStop = stopsAfterParsing
    stopsAfterParsing = false
    if let afterParsing {
      self.afterParsing = nil
      return afterParsing()
    }
    child?.resumeOutput()
    guard hasDeferredStop else { return }
    // Terminate only if a stopped call still has no response.
    if inFlight.hasStopped { terminate(.stop) } else { pool.dispatchQueuedCalls() }
  }

  private func handle(_ message: WorkerMessage, of line: ArraySlice<UInt8>) {
    switch message {
    case .invalid(let reason): ignore(line, because: reason)
    case .hello(let hello): didReceiveHello(from: hello)
    case .permit(let message): permits.handle(message, owner: permitOwner)
    case .log(let id, let text):
      guard let call = inFlight[id] else { return }
      call.output.append(call.masked(outputLogger.secrets.resultLine(text)))
      outputLogger.relay(text, of: call)
    case .stillRunning(let id, let diagnostics):
      guard let call = inFlight[id], call.isStopped else { return }
      call.diagnostics = outputLogger.secrets.masking(diagnostics: diagnostics)
      abandon(call)
    case .response(let id, let result):
      // Released last: the next call usually belongs to the same shard, and then the kill timer needs no system call.
      defer { shardEntries[id] = nil }
      // A stopped call is abandoned (finished without a response) if the process cannot cancel it. Its late response
      // only frees capacity for another call.
      guard !cancels.remove(id) else { return slotFreed() }
      guard let call = inFlight.take(id) else {
        return ignore(line, because: "this process has no task with the id \(id), or has already responded to it")
      }
      permits.release(task: id)
      invalidLineCount = 0
      responseCount += 1
      backoff.recordResponse()
      pool.processDidRespond()
      call.source = hello?.source
      switch result.mapError(outputLogger.secrets.masking) {
      case .success(var success):
        // The value is a slice, so it keeps its whole buffer alive. A short line shares that buffer with other lines,
        // and a long line may consist mostly of added tasks. Copy the value if it is smaller than 64 KiB.
        if line.count < 65_536 || success.value.bytes.count < 65_536 { success.value = success.value.detached }
        call.finish(.succeeded(success))
      // The call was stopped and the process supports cancel messages, so this failure confirms the cancellation.
      case .failure(let failure) where call.isStopped && hello?.supportsCancel == true:
        call.diagnostics = failure.diagnostics
        call.finish(.stopped(mayHaveTakenEffect: true, message: "the worker '\(specification.name)' has stopped it"))
      case .failure(let failure):
        // Apply `Retry-After` to the task's key (usually its host) before a queued call with the same key can take the
        // slot.
        if let pause = failure.retryAfter, pause > .zero { call.gateContext?.pauseKey(for: pause) }
        outputLogger.relayTraceback(of: failure, of: call)
        call.finish(.failed(failure))
      }
      slotFreed()
    }
  }

  /// Returns the task and the limits that a permit request is charged to, or nil if the task is not in flight.
  private func permitOwner(_ task: Int?) -> PermitTable.Owner? {
    guard let task else { return PermitTable.Owner(context: pool.contextWithoutTask(in: self)) }
    return inFlight[task].map {
      PermitTable.Owner(
        task: task, batch: $0.origin?.batch, context: $0.gateContext ?? pool.defaultGate, noteWait: $0.onPermitWait)
    }
  }

  /// Logs and skips an invalid line. Terminates the process after too many such lines without a response in between.
  private func ignore(_ line: ArraySlice<UInt8>, because reason: String) {
    outputLogger.ignore(line, because: reason)
    invalidLineCount += 1
    guard invalidLineCount == Limits.maxWorkerStrayLines else { return }
    terminate(.misbehaviour("wrote \(invalidLineCount) lines on its standard output that were not responses"))
  }

  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {
    guard case .up = state else { return }
    switch stream {
    // The process is usually about to exit, so wait for the exit status, which is more informative.
    case .input: awaitExit(child, "closed its standard input")
    case .output: awaitExit(child, "closed its standard output")
    case .errors: break
    }
  }

  func childDrained(_ child: ChildProcess) { pool.dispatchQueuedCalls() }
}
