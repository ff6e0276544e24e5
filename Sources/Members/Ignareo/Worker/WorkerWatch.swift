internal import Clockwork
internal import Glibc
internal import Loop

/// Periodically measures the memory and CPU usage of a worker's processes, and terminates those that exceed their
/// limits. Does nothing if neither limit is set.
///
/// Guarded by: the thread of the worker pool's loop.
final class WorkerWatch: @unchecked Sendable {
  private let bounds: WorkerBounds
  private let loop: EventLoop
  private var timer: LoopTimer?
  private var isLooking = false
  /// Each process's response count and CPU time, as of the last check at which the process was new, idle or had
  /// responded.
  private var before: [pid_t: (answers: Int, time: Duration)] = [:]

  init(_ bounds: WorkerBounds, on loop: EventLoop) { (self.bounds, self.loop) = (bounds, loop) }

  /// - Parameter processes: returns the processes that are currently running.
  func start(_ processes: @escaping () -> [(WorkerProcess, ChildProcess)]) {
    guard bounds.memoryBytes != nil || bounds.processorTime != nil, timer == nil else { return }
    timer = loop.schedule(after: bounds.lookedAtEvery) { [weak self] in
      guard let self else { return }
      timer = nil
      look(at: processes())
      start(processes)
    }
  }

  func stop() { timer?.cancel() }

  private func look(at processes: [(WorkerProcess, ChildProcess)]) {
    guard !isLooking, !processes.isEmpty else { return }
    isLooking = true
    let roots = processes.map(\.1.pid)
    loop.spawn { [self] in
      let usage = try? await BlockingCall.run("worker-usage", on: loop) { ProcessTrees.usage(of: roots) }
      isLooking = false
      before = before.filter { roots.contains($0.key) }
      for (process, child) in processes where !child.hasEnded {
        guard let used = usage?[child.pid], let excess = excess(of: used, process, child.pid) else { continue }
        process.end(.misbehaviour(excess))
      }
    }
  }

  /// Describes the limit that the process has exceeded, or returns nil if there is none.
  private func excess(of used: ProcessTrees.Usage, _ process: WorkerProcess, _ pid: pid_t) -> String? {
    if let most = bounds.memoryBytes, used.memoryBytes > most {
      return "used \(used.memoryBytes >> 20) MiB of memory, over the --worker-memory limit of \(most >> 20) MiB,"
    }
    guard let most = bounds.processorTime else { return nil }
    guard let known = before[pid], known.answers == process.answers, process.heldCount > 0 else {
      before[pid] = (process.answers, used.cpuTime)
      return nil
    }
    guard used.cpuTime - known.time > most else { return nil }
    return "used more than \(most.inSeconds) s of CPU time (--worker-cpu) without a response"
  }
}
