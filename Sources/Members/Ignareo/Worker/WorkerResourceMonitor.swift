internal import Clockwork
internal import Glibc
internal import Loop

/// Periodically measures the memory and CPU usage of a worker's processes, and terminates those that exceed their
/// limits. Does nothing if neither limit is set.
///
/// Guarded by: the thread of the worker pool's loop.
final class WorkerResourceMonitor: @unchecked Sendable {
  private let limits: WorkerResourceLimits
  private let loop: EventLoop
  private var timer: LoopTimer?
  private var isMeasuring = false
  /// Each process's response count and CPU time, as of the last check at which the process was new, idle or had
  /// responded.
  private var baselines: [pid_t: (responseCount: Int, time: Duration)] = [:]

  init(_ limits: WorkerResourceLimits, on loop: EventLoop) {
    self.limits = limits
    self.loop = loop
  }

  /// - Parameter processes: returns the processes that are currently running.
  func start(_ processes: @escaping () -> [(WorkerProcess, ChildProcess)]) {
    guard limits.memoryBytes != nil || limits.cpuTime != nil, timer == nil else { return }
    timer = loop.schedule(after: limits.checkInterval) { [weak self] in
      guard let self else { return }
      timer = nil
      check(usageOf: processes())
      start(processes)
    }
  }

  func stop() { timer?.cancel() }

  private func check(usageOf processes: [(WorkerProcess, ChildProcess)]) {
    guard !isMeasuring, !processes.isEmpty else { return }
    isMeasuring = true
    let roots = processes.map(\.1.pid)
    loop.spawn { [self] in
      let usage = try? await BlockingCall.run("worker-usage", on: loop) { ProcessTrees.usage(of: roots) }
      isMeasuring = false
      baselines = baselines.filter { roots.contains($0.key) }
      for (process, child) in processes where !child.hasEnded {
        guard let used = usage?[child.pid], let excess = excess(of: used, process, child.pid) else { continue }
        process.terminate(.misbehaviour(excess))
      }
    }
  }

  /// Describes the limit that the process has exceeded, or returns nil if there is none.
  private func excess(of used: ProcessTrees.Usage, _ process: WorkerProcess, _ pid: pid_t) -> String? {
    if let limit = limits.memoryBytes, used.memoryBytes > limit {
      return "used \(used.memoryBytes >> 20) MiB of memory, over the --worker-memory limit of \(limit >> 20) MiB,"
    }
    guard let limit = limits.cpuTime else { return nil }
    // Reset the baseline if the process is new or idle, or has responded since the last check.
    guard let baseline = baselines[pid], baseline.responseCount == process.responseCount, process.inFlightCount > 0
    else {
      baselines[pid] = (process.responseCount, used.cpuTime)
      return nil
    }
    guard used.cpuTime - baseline.time > limit else { return nil }
    return "used more than \(limit.inSeconds) s of CPU time (--worker-cpu) without a response"
  }
}
