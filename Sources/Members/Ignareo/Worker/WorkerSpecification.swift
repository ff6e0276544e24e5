/// A worker: a task type that the local processes of one command run.
package struct WorkerSpecification: Sendable {
  package let name: String
  /// A line for `/bin/sh -c`.
  package let command: String
  package var processes = WorkerSpecification.processesByDefault
  /// How many tasks one process holds at once. Unless it takes cancel messages, stopping one ends them all.
  package var tasksPerProcess = 1
  /// Whether processes start as calls arrive, and get calls only after their `WorkerHello`.
  var startsOnDemand = false
  var isRepeatable = false
  var summary = "runs in local processes that read and write JSON lines"
  var timeout = Duration.seconds(3600)
  var limits = WorkerLimits()
  package var bounds = WorkerBounds()

  package init(name: String, command: String) {
    self.name = name
    self.command = command
  }

  /// The cores, and at least two, so that a worker that waits does not hold up the next task.
  package static var processesByDefault: Int { max(2, NodeConfiguration.cores) }
}

/// What each of a worker's processes may use, together with all that it starts; nil: as much as it likes.
package struct WorkerBounds: Sendable {
  /// Resident: a limit on addresses would break browsers and Node.js, which reserve far more than they use.
  package var memoryBytes: Int?
  /// Between two answers.
  package var processorTime: Duration?
  package var openFiles: Int?
  /// Variables of the node's environment that it gets; nil: all but the node's own secrets.
  package var environment: [String]?
  var lookedAtEvery = Duration.seconds(1)
}

/// The bounds of one worker: those of every worker, but for tests that have no time.
struct WorkerLimits: Sendable {
  var firstBackoff = Limits.workerFirstBackoff
  var longestBackoff = Limits.workerLongestBackoff
  var exitPatience = Limits.workerExitPatience
  var cancelPatience = Limits.workerCancelPatience
  var killPatience = Limits.workerKillPatience
  var lineBytes = Limits.workerLineBytes
  var logLinesASecond = Limits.workerLogLinesASecond
}
