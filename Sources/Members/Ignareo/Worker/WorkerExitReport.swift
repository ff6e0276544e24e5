internal import Loop

/// Describes how a worker process exited, in the error messages of the affected tasks.
struct WorkerExitReport {
  let worker: String
  /// The position of the process in its pool, starting at 1.
  let number: Int
  let pid: Int32
  let termination: ProcessTermination
  /// The last line of the process's standard error, or an empty string.
  let lastLine: String

  init(_ worker: String, _ number: Int, _ pid: Int32, _ termination: ProcessTermination, _ lastLine: String) {
    self.worker = worker
    self.number = number
    self.pid = pid
    self.termination = termination
    self.lastLine = lastLine
  }

  /// Describes the exit status. A shell that runs a compound command reports death by signal N as exit status 128 + N.
  private var exitDescription: String {
    guard case .exited(let status) = termination, status > 128, status <= 192 else { return "\(termination)" }
    let signal = ProcessTermination.killed(signal: status - 128)
    return "\(termination), which in a shell means that its command \(signal)"
  }

  private var subject: String { "the worker '\(worker)' (process \(number), pid \(pid))" }
  private var lastLineSuffix: String {
    lastLine.isEmpty ? "" : "; the last line on its standard error was: \(lastLine)"
  }

  /// Returns a phrase that completes the sentence "the process …".
  func summary(_ cause: WorkerProcess.TerminationCause?) -> String {
    switch cause {
    case .misbehaviour(let violation): "\(violation) and was terminated\(lastLineSuffix)"
    case .stop, nil: "\(exitDescription)\(lastLineSuffix)"
    }
  }

  /// The message for a task that the process had read before it exited.
  func crashMessage(_ cause: WorkerProcess.TerminationCause?) -> String {
    switch cause {
    case nil: "\(subject) \(exitDescription) while running this task\(lastLineSuffix)"
    case .misbehaviour: "\(subject) \(summary(cause)) while running this task"
    case .stop:
      "\(subject) was terminated while running this task, because another of its tasks was cancelled or timed out; "
        + "use --worker-tasks \(worker)=1 to isolate tasks"
    }
  }

  /// The message for a task that several processes in a row, including this one, exited without reading.
  func unreadMessage(_ processCount: Int) -> String {
    "\(processCount) processes in a row exited without reading this task; the last one: "
      + "\(subject) \(exitDescription)\(lastLineSuffix); \(WorkerErrorMessages.suggestedFix)"
  }

  /// The message for a task that was cancelled or timed out after it was sent to the process.
  func stoppedMessage(wasRead: Bool) -> String {
    wasRead
      ? "\(subject) had not responded and was terminated; write each response as one line and flush it"
      : "\(subject) had not read the task and was terminated"
  }
}
