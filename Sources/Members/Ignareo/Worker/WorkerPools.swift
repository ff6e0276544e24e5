internal import JSON
internal import Loop
internal import Net
internal import Synchronization

/// The process pools of all of a node's workers. A worker is a task type that an external command runs.
///
/// A stray is a descendant of a worker process that outlives that process. Strays are found by a mark: an environment
/// variable that they inherit.
final class WorkerPools: Sendable {
  private let pools: [WorkerPool]
  private let byName: [String: WorkerPool]
  /// Nil without `--python`.
  let python: PythonPrograms?
  private let log: Log
  /// Terminates strays if the node is killed, or is frozen when a `KillTimer` expires.
  ///
  /// Guarded by: the first loop's thread.
  nonisolated(unsafe) private(set) var watchdog: StrayWatchdog?

  /// Identifies all descendants of this node's workers, even after they have been reparented or changed their session.
  static let mark = ProcessMark("IGNAREO_NODE_PROCESS")
  private static let launchCount = Atomic<UInt>(0)

  /// Returns a mark that identifies the descendants of a single launch of one worker process.
  static func nextMark() -> ProcessMark { mark.subID(launchCount.wrappingAdd(1, ordering: .relaxed).oldValue) }

  /// An empty instance, for event loops that run tasks outside a node.
  static let none = WorkerPools([], on: [], log: .silent)

  /// Assigns the pools to event loops round-robin, starting with the last loop, because the first loop also serves the
  /// API.
  init(_ specifications: [WorkerSpecification], python: PythonRuntime? = nil, on loops: [EventLoop], log: Log) {
    // All pools share one rate limiter for the tasks that did not come from a coordinator.
    let gate = loops.last.map(GateContext.standalone)
    self.python = python.map { PythonPrograms($0, on: loops[loops.count - 1], log: log, defaultGate: gate) }
    pools = specifications.enumerated().map { number, specification in
      WorkerPool(specification, on: loops[loops.count - 1 - number % loops.count], log: log, defaultGate: gate)
    }
    byName = Dictionary(uniqueKeysWithValues: pools.map { ($0.specification.name, $0) })
    self.log = log
  }

  subscript(name: String) -> WorkerPool? { byName[name] }

  /// Starts the worker processes without waiting for them, so that a wrong command shows up in the log immediately.
  ///
  /// - Parameter loop: the node's first event loop.
  func start(on loop: EventLoop) {
    guard !pools.isEmpty || python != nil else { return }
    do throws(LoopError) { watchdog = try StrayWatchdog(of: Self.mark, on: loop) } catch {
      log.warning(
        "strays_unwatched",
        ["cause": "\(error)", "effect": "child processes of workers may survive if the node is killed"])
    }
    for pool in pools { pool.start() }
    python?.start()
  }

  func close() async {
    await withDiscardingTaskGroup { group in
      for pool in pools { group.addTask { await pool.close() } }
      if let python { group.addTask { await python.close() } }
    }
  }

  /// Terminates all strays when the node stops, including those in their own sessions, such as browser drivers.
  func terminateStrays(on loop: EventLoop) async {
    guard !pools.isEmpty || python != nil else { return }
    let gracePeriod = pools.map(\.specification.limits.killGracePeriod).max() ?? Limits.workerKillTimeout
    try? await BlockingCall.run("worker-strays", on: loop) {
      StrayProcesses.terminate(with: Self.mark, gracePeriod: gracePeriod)
    }
    await watchdog?.close()
  }

  func write(into metrics: inout MetricsWriter) {
    guard !pools.isEmpty else { return }
    let labelled = pools.map { (["worker": $0.specification.name] as KeyValuePairs, $0) }
    metrics.gauge("ignareo_worker_processes", "Configured processes per worker.") {
      for (labels, pool) in labelled { $0.sample(pool.specification.processes, labels) }
    }
    metrics.gauge("ignareo_worker_processes_running", "Running processes per worker.") {
      for (labels, pool) in labelled { $0.sample(pool.counts.running, labels) }
    }
    metrics.counter("ignareo_worker_restarts_total", "Process restarts per worker.") {
      for (labels, pool) in labelled { $0.sample(pool.counts.restarts, labels) }
    }
  }

  /// Writes the `workers` member of the `GET /status` response.
  func writeStatus(into object: inout JSONWriter) {
    object.array("workers") { array in
      python?.writeStatus(into: &array)
      for pool in pools {
        let counts = pool.counts
        array.object {
          $0.member("name", pool.specification.name)
          $0.member("processes", pool.specification.processes)
          $0.member("tasks_per_process", pool.specification.tasksPerProcess)
          $0.member("running", counts.running)
          $0.member("restarts", counts.restarts)
        }
      }
    }
  }
}
