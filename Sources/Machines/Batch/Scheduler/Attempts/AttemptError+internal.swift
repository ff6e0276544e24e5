import JSON
package import Messages

extension AttemptError {
  /// An error that the coordinator itself gives an attempt.
  package static func `internal`(_ message: String) -> AttemptError {
    AttemptError(
      code: .internal, json: TaskResult.error(.internal, message), isRetryable: false, mayHaveActed: true)
  }

  /// Whether no process of the worker ever had the task, because none starts.
  var isOfWorkerAlone: Bool { code == .workerCrashed && !mayHaveActed }

  /// Whether the node could not load the task's shipped program, so that another node may run it.
  var isDecline: Bool { hasFailedToLoad && !mayHaveActed }
}

extension AttemptResult {
  /// False only if it certainly had no effect.
  var mayHaveActed: Bool {
    switch outcome {
    case .ok: true
    case .error(let error): error.hasBegun && error.mayHaveActed
    case .cancelled(let mayHaveActed): mayHaveActed
    case .notBegun, .lostTask: false
    }
  }

  /// Whether its node returned it unstarted, because the node drains or was asked to.
  var wasHandedBack: Bool {
    if case .error(let error) = outcome { !error.hasBegun && error.code == .rejected } else { false }
  }

  /// Whether no node ever saw it.
  var isLostTask: Bool { if case .lostTask = outcome { true } else { false } }

  var isError: Bool { if case .error = outcome { true } else { false } }

  var isCancelled: Bool { if case .cancelled = outcome { true } else { false } }

  /// Whether it ran to its end, and so shows how long such a task takes.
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

  /// The code and the start of the message, for a node's `problem`. A message reads "cause; fix (request)": the fix is
  /// for the task, not the node, and the URL is its owner's.
  var cause: String {
    let message = message
    let end = ["; ", " (", "\n"].compactMap { message.firstRange(of: $0)?.lowerBound }.min()
    let text = message[..<(end ?? message.endIndex)].prefix(SchedulerLimits.causeCharacters)
    guard let name = code?.rawValue, !text.contains("\(name): ") else { return String(text) }
    return "\(name): \(text)"
  }

  /// The error object of a task's result. It says whether resending a non-repeatable task is safe, and why attempts
  /// were left unused.
  ///
  /// - Parameter task: before this attempt was counted.
  func explained(for task: TaskSlot) -> ArraySlice<UInt8> {
    // A POST that is repeatable by its idempotency key may be corrected only if no attempt had an effect.
    let isUntouched = task.forbidsHedging && !task.mayHaveActed && !mayHaveActed
    var members = task.isRepeatable && !isUntouched ? "" : ",\"may_have_executed\":\(mayHaveActed)"
    if task.attempts + 1 < task.attemptsAllowed, !isRetryable || !task.isRepeatable && mayHaveActed {
      members += ",\"not_retried\":\"\(isRetryable ? "not_repeatable" : "not_retryable")\""
    }
    return members.isEmpty || json.count <= 2 ? json : (json.dropLast() + Array("\(members)}".utf8))[...]
  }
}
