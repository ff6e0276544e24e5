internal import Flags

extension AnyFlag {
  static let worker = Flag(
    "worker", .assignments("NAME=COMMAND"), "a task type run by local processes, started with /bin/sh -c COMMAND",
    group: .resources, env: .read)
  static let workerProcesses = Flag(
    "worker-processes", .assignments("NAME=N"),
    "worker processes (default: CPU cores, at least 2, \(WorkerSpecification.processesByDefault) here)",
    group: .resources, env: .read)
  static let workerTasks = Flag(
    "worker-tasks", .assignments("NAME=N"), "concurrent tasks per worker process (default 1)", group: .resources,
    env: .read)
  static let workerMemory = Flag(
    "worker-memory", .size, "memory limit per worker process, including its children", group: .resources, env: .read)
  static let workerCPU = Flag(
    "worker-cpu", .seconds, "CPU time limit per worker process between responses", group: .resources, env: .read)
  static let workerFiles = Flag(
    "worker-files", .integer(in: 16...1_048_576), "open file limit per worker process", group: .resources, env: .read)
  static let workerEnv = Flag(
    "worker-env", .list("NAME"), "environment variables for workers (default: all except Ignareo's secrets)",
    group: .resources, env: .read)
}

/// Parses `--worker NAME=COMMAND` and the related flags. A worker is a task type that external processes run.
enum WorkerFlags {
  static let declarations: [AnyFlag] = [
    .worker, .workerProcesses, .workerTasks, .workerMemory, .workerCPU, .workerFiles, .workerEnv,
  ]

  /// - Throws: a usage error that names the flag and the cause.
  static func specifications(
    from flags: ScannedFlags, existing types: TaskTypes
  ) throws(UsageError) -> [WorkerSpecification] {
    var workers: [WorkerSpecification] = []
    for (name, command) in try flags[.worker] {
      guard TaskTypes.isValidName(name) else {
        throw flags.error(.worker, "'\(name)' is not a valid task type name: \(TaskTypes.nameRule)")
      }
      guard types[name] == nil else { throw flags.error(.worker, "the task type '\(name)' already exists") }
      guard !workers.contains(where: { $0.name == name }) else {
        throw flags.error(.worker, "'\(name)' is given twice; --worker-processes \(name)=N gives it more processes")
      }
      guard command.contains(where: { !$0.isWhitespace }) else {
        throw flags.error(.worker, "'\(name)' needs a command after '='")
      }
      workers.append(WorkerSpecification(name: name, command: command))
    }
    guard workers.count <= Limits.maxWorkers else {
      throw flags.error(.worker, "a node can have at most \(Limits.maxWorkers) workers, not \(workers.count)")
    }
    for (index, count) in try counts(.workerProcesses, of: workers, in: Limits.workerProcesses, flags) {
      workers[index].processes = count
    }
    for (index, count) in try counts(.workerTasks, of: workers, in: Limits.workerTasks, flags) {
      workers[index].tasksPerProcess = count
    }
    let resourceLimits = try resourceLimits(flags)
    for index in workers.indices { workers[index].resourceLimits = resourceLimits }
    return workers
  }

  static func resourceLimits(_ flags: ScannedFlags) throws(UsageError) -> WorkerResourceLimits {
    var limits = WorkerResourceLimits()
    limits.memoryBytes = try flags[.workerMemory]
    limits.cpuTime = try flags[.workerCPU]
    limits.openFiles = try flags[.workerFiles]
    if flags.has(.workerEnv) { limits.environment = flags.values(.workerEnv) }
    return limits
  }

  /// Parses the `NAME=N` values of a flag, and returns each count by the worker's index in `workers`.
  private static func counts(
    _ flag: Flag<Assignments>, of workers: [WorkerSpecification], in range: ClosedRange<Int>, _ flags: ScannedFlags
  ) throws(UsageError) -> [Int: Int] {
    var counts: [Int: Int] = [:]
    for (name, number) in try flags[flag] {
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
}
