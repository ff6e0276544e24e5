/// The configuration of a worker: a task type whose tasks run in local processes that one shell command starts.
package struct WorkerSpecification: Sendable {
  package let name: String
  /// The command line for `/bin/sh -c`.
  package let command: String
  package var processes = WorkerSpecification.processesByDefault
  /// The number of tasks that one process runs concurrently. If the process does not support cancel messages, stopping
  /// one task terminates them all.
  package var tasksPerProcess = 1
  /// Whether processes are started as tasks arrive, and get tasks only after reporting readiness with a `WorkerHello`.
  var startsOnDemand = false
  /// Whether a task is safe to run again when it is unknown whether an attempt took effect.
  var isRepeatable = false
  var summary = "runs in local processes that read and write JSON lines"
  var timeout = Duration.seconds(3600)
  var limits = WorkerLimits()
  package var resourceLimits = WorkerResourceLimits()

  package init(name: String, command: String) {
    self.name = name
    self.command = command
  }

  /// The number of CPU cores, but at least two, so that one blocked process does not hold up the next task.
  package static var processesByDefault: Int { max(2, NodeConfiguration.cores) }
}

/// Resource limits for each process of a worker, including its descendants. A nil limit means unlimited.
package struct WorkerResourceLimits: Sendable {
  /// The limit on resident memory. Limiting address space would break browsers and Node.js, which reserve far more than
  /// they use.
  package var memoryBytes: Int?
  /// The CPU time that a process may use between two responses.
  package var cpuTime: Duration?
  package var openFiles: Int?
  /// The names of the node's environment variables that a process inherits. Nil means all except the node's own
  /// secrets.
  package var environment: [String]?
  /// The interval between checks of memory and CPU usage.
  var checkInterval = Duration.seconds(1)
}

/// Timeouts and protocol limits of a worker. Only tests change the defaults, to run faster.
struct WorkerLimits: Sendable {
  var firstBackoff = Limits.workerInitialBackoff
  var longestBackoff = Limits.workerMaxBackoff
  /// How long a process may take to exit by itself after its standard input or output is closed.
  var exitGracePeriod = Limits.workerExitTimeout
  /// How long a process may take to stop a task after a cancel message.
  var cancelGracePeriod = Limits.workerCancelTimeout
  /// The time between SIGTERM and SIGKILL.
  var killGracePeriod = Limits.workerKillTimeout
  var maxLineBytes = Limits.maxWorkerLineBytes
  var maxLogLinesPerSecond = Limits.maxWorkerLogLinesPerSecond
}
