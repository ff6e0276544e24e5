internal import Flags

/// Parses `--worker NAME=COMMAND` and the related flags. A worker is a task type that external processes run.
enum WorkerFlags {
  static let declarations = [
    Flag("worker", .repeated("NAME=COMMAND"), "a task type run by local processes, started with /bin/sh -c COMMAND"),
    Flag(
      "worker-processes", .repeated("NAME=N"),
      "worker processes (default: CPU cores, at least 2, \(WorkerSpecification.processesByDefault) here)"),
    Flag("worker-tasks", .repeated("NAME=N"), "concurrent tasks per worker process (default 1)"),
    Flag("worker-memory", .value("SIZE"), "memory limit per worker process, including its children"),
    Flag("worker-cpu", .value("SECONDS"), "CPU time limit per worker process between responses"),
    Flag("worker-files", .value("N"), "open file limit per worker process"),
    Flag("worker-env", .list("NAME"), "environment variables for workers (default: all except Ignareo's secrets)"),
  ]

  /// - Throws: a usage error that names the flag and the cause.
  static func specifications(
    from flags: ScannedFlags, existing types: TaskTypes
  ) throws(UsageError) -> [WorkerSpecification] {
    var workers: [WorkerSpecification] = []
    for text in flags.values("worker") {
      let (name, command) = try split(text, "worker", flags, form: "NAME=COMMAND")
      guard TaskTypes.isValidName(name) else {
        throw flags.error("worker", "'\(name)' is not a valid task type name: \(TaskTypes.nameRule)")
      }
      guard types[name] == nil else { throw flags.error("worker", "the task type '\(name)' already exists") }
      guard !workers.contains(where: { $0.name == name }) else {
        throw flags.error("worker", "'\(name)' is given twice; --worker-processes \(name)=N gives it more processes")
      }
      guard command.contains(where: { !$0.isWhitespace }) else {
        throw flags.error("worker", "'\(name)' needs a command after '='")
      }
      workers.append(WorkerSpecification(name: name, command: command))
    }
    guard workers.count <= Limits.maxWorkers else {
      throw flags.error("worker", "a node can have at most \(Limits.maxWorkers) workers, not \(workers.count)")
    }
    for (index, count) in try counts("worker-processes", of: workers, in: Limits.workerProcesses, flags) {
      workers[index].processes = count
    }
    for (index, count) in try counts("worker-tasks", of: workers, in: Limits.workerTasks, flags) {
      workers[index].tasksPerProcess = count
    }
    let resourceLimits = try resourceLimits(flags)
    for index in workers.indices { workers[index].resourceLimits = resourceLimits }
    return workers
  }

  static func resourceLimits(_ flags: ScannedFlags) throws(UsageError) -> WorkerResourceLimits {
    var limits = WorkerResourceLimits()
    limits.memoryBytes = try flags.bytes("worker-memory")
    limits.cpuTime = try flags.seconds("worker-cpu")
    limits.openFiles = try flags.integer("worker-files", in: 16...1_048_576)
    if flags.has("worker-env") { limits.environment = flags.values("worker-env") }
    return limits
  }

  /// Parses the `NAME=N` values of a flag, and returns each count by the worker's index in `workers`.
  private static func counts(
    _ flag: String, of workers: [WorkerSpecification], in range: ClosedRange<Int>, _ flags: ScannedFlags
  ) throws(UsageError) -> [Int: Int] {
    var counts: [Int: Int] = [:]
    for text in flags.values(flag) {
      let (name, number) = try split(text, flag, flags, form: "NAME=N")
      guard let index = workers.firstIndex(where: { $0.name == name }) else {
        throw flags.error(flag, "no --worker is named '\(name)'")
      }
      guard let count = Int(number), range.contains(count) else {
        throw flags.error(
          flag, "'\(number)' for '\(name)' is not an integer from \(range.lowerBound) to \(range.upperBound)")
      }
      guard counts.updateValue(count, forKey: index) == nil else {
        throw flags.error(flag, "'\(name)' is given twice")
      }
    }
    return counts
  }

  private static func split(
    _ text: String, _ flag: String, _ flags: ScannedFlags, form: String
  ) throws(UsageError) -> (name: String, rest: String) {
    guard let index = text.firstIndex(of: "="), index > text.startIndex else {
      throw flags.error(flag, "'\(text)' is not of the form \(form)")
    }
    return (String(text[..<index]), String(text[text.index(after: index)...]))
  }
}
