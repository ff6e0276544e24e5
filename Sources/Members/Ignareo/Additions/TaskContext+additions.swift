internal import JSON
internal import Loop
internal import Messages

/// Gives a task access to additions: the child tasks that it adds to its batch, and the context value that it shares
/// with the batch's later tasks.
extension TaskContext {
  /// The value that an earlier task of the batch set with `AdditionBuffer.setContext`.
  var batchContext: SharedContext? { run.shared.batch?.context }

  /// Returns the attempt's buffer of additions, creating it on first use. Can be called from any thread.
  ///
  /// - Throws: `badArguments` if the task is not part of a batch whose coordinator supports additions, or `internal` if
  ///   the attempt has ended.
  func additions() throws(TaskFailure) -> AdditionBuffer {
    let shared = run.shared
    guard shared.batch != nil else {
      var failure = AdditionBuffer.noBatch
      failure.mayHaveTakenEffect = true
      throw failure
    }
    return try runner.attemptLock.withLock { _ throws(TaskFailure) in
      switch shared.additions {
      case .open(let buffer): return buffer
      case .closed: throw AdditionBuffer.attemptHasEnded
      case .empty:
        let buffer = AdditionBuffer()
        shared.additions = .open(buffer)
        return buffer
      }
    }
  }
}

/// Whether an attempt has additions, and whether it still accepts them.
enum AdditionState {
  case empty
  case open(AdditionBuffer)
  case closed
}

extension TaskRun.Shared {
  /// Makes later additions fail, because no result would carry them. Returns the buffer if the attempt has one.
  func closeAdditions() -> AdditionBuffer? {
    guard batch != nil,
      case .open(let buffer) = runner.attemptLock.withLock({ _ in exchange(&additions, with: .closed) })
    else { return nil }
    buffer.close()
    return buffer
  }

  /// Removes secrets from the additions of a successful attempt, and attaches the additions to its result. (Not
  /// inlined, to keep the caller's frame small.)
  @inline(never)
  func attach(_ buffer: AdditionBuffer, to outcome: TaskOutcome) async -> TaskOutcome {
    guard case .ok = outcome, let raw = buffer.additions else { return outcome }
    let secrets = batch?.secrets
    let otherMasks = masks.filter { $0 != secrets?.mask }
    let sanitizer = ChildSanitizer(secrets: secrets?.secrets, masks: (secrets.map { [$0.mask] } ?? []) + otherMasks)
    let sanitized: TaskAdditions
    // Masking takes several times as long as copying, so it moves off the event loop at a quarter of the usual size.
    if raw.byteCount > Limits.maxBytesOnLoop / 4, let thread = runner.backgroundThread {
      // The task's work is done, so this time does not count toward its timeout.
      setTimeoutPaused(true)
      sanitized = await thread.run(on: runner.loop) { sanitizer.sanitized(raw) }
    } else {
      sanitized = sanitizer.sanitized(raw)
    }
    guard sanitized.context?.bytes.count ?? 0 <= TaskAdditions.maxContextBytes else {
      return .error(AdditionBuffer.contextTooLarge)
    }
    remarks.additions = sanitized
    return outcome
  }
}
