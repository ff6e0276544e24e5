internal import JSON
internal import Loop
internal import Messages

extension TaskContext {
  /// What an earlier task of the batch has set with `AdditionBuffer.setContext`.
  var batchContext: SharedContext? { run.shared.batch?.context }

  /// - Throws: `badArguments` if the task has no batch that takes additions.
  func additions() throws(TaskFailure) -> AdditionBuffer {
    runner.loop.assertCurrent()
    if let buffer = run.shared.additions { return buffer }
    guard run.shared.batch != nil else {
      var failure = AdditionBuffer.noBatch
      failure.mayHaveTakenEffect = true
      throw failure
    }
    let buffer = AdditionBuffer()
    run.shared.additions = buffer
    return buffer
  }
}

extension TaskRun.Shared {
  /// Hands the additions of an attempt that has succeeded to its result. (Not inlined, to keep the caller's frame
  /// small.)
  @inline(never)
  func attachAdditions(to outcome: TaskOutcome) async -> TaskOutcome {
    guard case .ok = outcome, let raw = additions.take()?.additions else { return outcome }
    let secrets = batch?.secrets
    let otherMasks = masks.filter { $0 != secrets?.mask }
    let sanitizer = ChildSanitizer(secrets: secrets?.secrets, masks: (secrets.map { [$0.mask] } ?? []) + otherMasks)
    let sanitized: TaskAdditions
    // Masking takes several times as long as copying.
    if raw.byteCount > Limits.answerReadAtOnce / 4, let reader = runner.reader {
      // The task's work is done, so this time does not count toward its timeout.
      noteHeld(true)
      sanitized = await reader.run(on: runner.loop) { sanitizer.sanitized(raw) }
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
