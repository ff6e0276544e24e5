internal import Loop

/// How a worker's process ended, in the words that the submitters of its tasks read.
struct WorkerStory {
  let worker: String
  let number: Int
  let pid: Int32
  let end: ProcessTermination
  let lastLine: String

  init(_ worker: String, _ number: Int, _ pid: Int32, _ end: ProcessTermination, _ lastLine: String) {
    (self.worker, self.number, self.pid, self.end, self.lastLine) = (worker, number, pid, end, lastLine)
  }

  /// A shell that runs more than one plain command tells of a signal by a status of its own.
  private var ending: String {
    guard case .exited(let status) = end, status > 128, status <= 192 else { return "\(end)" }
    let signal = ProcessTermination.killed(signal: status - 128)
    return "\(end), which in a shell means that its command \(signal)"
  }

  private var subject: String { "the worker '\(worker)' (process \(number), pid \(pid))" }
  private var lastWords: String {
    lastLine.isEmpty ? "" : "; the last line on its standard error was: \(lastLine)"
  }

  /// Goes on behind the process as its subject.
  func how(_ cause: WorkerProcess.Cause?) -> String {
    switch cause {
    case .misbehaviour(let what): "\(what) and was terminated\(lastWords)"
    case .stop, nil: "\(ending)\(lastWords)"
    }
  }

  /// To a task that it had read.
  func crash(_ cause: WorkerProcess.Cause?) -> String {
    switch cause {
    case nil: "\(subject) \(ending) while running this task\(lastWords)"
    case .misbehaviour: "\(subject) \(how(cause)) while running this task"
    case .stop:
      "\(subject) was terminated while running this task, because another of its tasks was cancelled or timed out; "
        + "use --worker-tasks \(worker)=1 to isolate tasks"
    }
  }

  /// To a task that this one and others before it never read.
  func unread(_ processes: Int) -> String {
    "\(processes) processes in a row exited without reading this task; the last one: "
      + "\(subject) \(ending)\(lastWords); \(WorkerWords.wayOut)"
  }

  /// To a task that was told to stop while it held that.
  func stopped(wasRead: Bool) -> String {
    wasRead
      ? "\(subject) had not responded and was terminated; write each response as one line and flush it"
      : "\(subject) had not read the task and was terminated"
  }
}
