package import Messages

extension AttemptError {
  /// An error that the coordinator itself gives an attempt.
  package static func `internal`(_ message: String) -> AttemptError {
    AttemptError(
      code: .internal, json: TaskResult.error(.internal, message), isRetryable: false, mayHaveActed: true)
  }

  /// Whether no process of the worker ever had the task, because none starts.
  var isOfWorkerAlone: Bool { code == .workerCrashed && !mayHaveActed }
}

extension AttemptEnd {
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
