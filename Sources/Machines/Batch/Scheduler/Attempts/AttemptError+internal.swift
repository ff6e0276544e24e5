import JSON
package import Messages

/// Helpers with which the scheduler creates and classifies the errors of attempts.
extension AttemptError {
  /// Creates an error that comes from the coordinator rather than from a node.
  package static func `internal`(_ message: String) -> AttemptError {
    AttemptError(
      code: .internal, json: TaskResult.error(.internal, message), isRetryable: false, mayHaveActed: true)
  }

  /// Whether the task never reached a worker process, because the node could not start one.
  var isWorkerStartFailure: Bool { code == .workerCrashed && !mayHaveActed }

  /// Whether the node declined the task, because it could not load the task's uploaded code. Another node may still be
  /// able to run the task.
  var isDecline: Bool { hasFailedToLoad && !mayHaveActed }
}

extension AttemptResult {
  /// False only if it is certain that the attempt had no side effects.
  var mayHaveActed: Bool {
    switch outcome {
    case .ok: true
    case .error(let error): error.hasBegun && error.mayHaveActed
    case .cancelled(let mayHaveActed, _): mayHaveActed
    case .notBegun, .lostTask: false
    }
  }

  /// Whether the node returned the task unstarted, or a flow before its first write, because the node is draining or
  /// was asked to return it.
  var wasHandedBack: Bool {
    if case .error(let error) = outcome { !error.hasBegun && error.code == .rejected } else { false }
  }

  /// Whether the task was never sent to a node, because the journal has lost it.
  var isLostTask: Bool { if case .lostTask = outcome { true } else { false } }

  var isError: Bool { if case .error = outcome { true } else { false } }

  var isCancelled: Bool { if case .cancelled = outcome { true } else { false } }

  /// Whether the attempt ran to completion, so that its duration is a valid sample of how long such tasks take.
  var isComplete: Bool {
    switch outcome {
    case .ok: true
    case .error(let error): error.hasBegun
    case .notBegun, .lostTask, .cancelled: false
    }
  }
}

extension AttemptError {
  var message: String { JSONValue(trusted: json)["message"]?.string ?? "" }

  /// The error code and the first part of the message, for the `problem` field of a node's status. A message has the
  /// form "cause; fix (request)". The fix is omitted because it applies to the task rather than the node, and the
  /// request because its URL is private to the task's owner.
  var cause: String {
    let message = message
    let end = ["; ", " (", "\n"].compactMap { message.firstRange(of: $0)?.lowerBound }.min()
    let whole = message[..<(end ?? message.endIndex)]
    let start = whole.prefix(SchedulerLimits.maxCauseCharacters)
    // By the ellipsis, `Redactor` recognizes a credential that is cut.
    let text = start.endIndex < whole.endIndex ? "\(start)…" : String(start)
    guard let name = code?.rawValue, !text.contains("\(name): ") else { return text }
    return "\(name): \(text)"
  }

  /// Returns the JSON error object for a task's result. Where relevant, it adds whether the task may have executed (so
  /// that a client knows whether resubmitting is safe), and why the remaining attempts were not used.
  ///
  /// - Parameter task: the task's state before this attempt was counted.
  func resultJSON(for task: TaskSlot) -> ArraySlice<UInt8> {
    // `may_have_executed` is normally added only for tasks that are not repeatable (safe to run twice). The exception
    // is a repeatable write, such as a POST with an idempotency key, which is recognized by `forbidsHedging` (it must
    // not run on two nodes at once). A client may resubmit a corrected version only if no attempt had side effects. So
    // the field is also added when that is certain.
    let isUnexecutedWrite = task.forbidsHedging && !task.mayHaveActed && !mayHaveActed
    var members = task.isRepeatable && !isUnexecutedWrite ? "" : ",\"may_have_executed\":\(mayHaveActed)"
    // If attempts are left, say why they were not used: either the error is not retryable, or the task is not
    // repeatable and may already have had side effects.
    if task.attempts + 1 < task.attemptsAllowed, !isRetryable || !task.isRepeatable && mayHaveActed {
      members += ",\"not_retried\":\"\(isRetryable ? "not_repeatable" : "not_retryable")\""
    }
    // Insert the members before the closing brace, unless the object is empty.
    return members.isEmpty || json.count <= 2 ? json : (json.dropLast() + Array("\(members)}".utf8))[...]
  }
}
