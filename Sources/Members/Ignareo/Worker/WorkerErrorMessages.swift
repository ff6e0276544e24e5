/// Error messages for tasks that were never sent to a process of their worker (an external command that runs tasks).
enum WorkerErrorMessages {
  static let suggestedFix = "run the --worker command in a shell to see why; the node keeps restarting it"

  static func stillQueued(_ worker: WorkerSpecification) -> String {
    "no process of the worker '\(worker.name)' was free in time: it has \(worker.processes), with "
      + "\(worker.tasksPerProcess) at once each; raise --worker-processes \(worker.name)=N or --worker-tasks "
      + "\(worker.name)=N"
  }

  static func crashLooping(_ worker: WorkerSpecification, lastCrash: String) -> String {
    "the worker '\(worker.name)' keeps crashing: each of its \(worker.processes) processes exited "
      + "\(Limits.maxWorkerCrashes) times or more in a row without a response, most recently: \(lastCrash); "
      + suggestedFix
  }
}
