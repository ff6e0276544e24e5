extension TaskTypes {
  /// Registers a task type whose tasks run in local worker processes, like the node's `--worker NAME=COMMAND` flag.
  ///
  /// A worker can be written in any language, and may block. Register it before you pass the task types to
  /// `Node.main(_:arguments:started:)`. Workers run only on a node, not in `TaskContext.run`.
  ///
  /// ```swift
  /// var tasks = TaskTypes.builtIn
  /// tasks.registerWorker("resize", command: "python3 resize.py", processes: 4)
  /// ```
  ///
  /// For each task, a worker process reads one line of JSON from standard input: `{"id":"…","args":…}`. It writes one
  /// line for each task to standard output, in any order: either `{"id":"…","value":…}` or
  /// `{"id":"…","error":{"message":"…"}}`. The error object can also have these members:
  ///
  /// - `code`: the raw value of a `TaskFailure.Code`.
  /// - `retryable`: whether another attempt may succeed.
  /// - `effect`: `false` if the task had no side effect, so that it can be retried even if it is not repeatable.
  ///
  /// The process must exit when its standard input is closed. Its standard error is copied to the node's log.
  ///
  /// - Parameters:
  ///   - name: The name of the task type: 1 to 64 ASCII alphanumeric characters, `-`, `_` or `.`.
  ///   - command: The command line that starts one process. It is run with `/bin/sh -c`.
  ///   - processes: The number of processes, from 1 to 1,024. Defaults to the number of CPU cores, but at least 2.
  ///   - tasksPerProcess: The number of tasks that one process runs concurrently, from 1 to 10,000. Defaults to 1.
  ///     Unless the worker supports cancel messages, stopping one task terminates its process, which also interrupts
  ///     the other tasks in that process.
  ///   - repeatable: Whether a task may run again when it is unknown whether an attempt took effect. Defaults to
  ///     `false`.
  ///   - timeout: The timeout of one attempt, for tasks that do not set their own. Defaults to one hour.
  /// - Precondition: `name` is valid and not yet registered, `command` is not blank, and both counts are in range.
  public mutating func registerWorker(
    _ name: String, command: String, processes: Int? = nil, tasksPerProcess: Int = 1, repeatable: Bool = false,
    timeout: Duration = .seconds(3600)
  ) {
    precondition(command.contains { !$0.isWhitespace }, "the worker '\(name)' needs a command")
    var worker = WorkerSpecification(name: name, command: command)
    worker.processes = processes ?? worker.processes
    worker.tasksPerProcess = tasksPerProcess
    worker.isRepeatable = repeatable
    worker.timeout = timeout
    precondition(
      Limits.workerProcesses.contains(worker.processes) && Limits.workerTasks.contains(tasksPerProcess),
      "the worker '\(name)' cannot have \(worker.processes) processes with \(tasksPerProcess) tasks each")
    add(worker)
  }
}
