internal import Loop

/// The worker processes that hold non-repeatable tasks of one shard. They must not outlive the time at which those
/// tasks may be `unknown`.
final class ShardWorkers: Sendable {
  /// Counts one call for as long as the object lives.
  final class Entry: Sendable {
    private let workers: ShardWorkers
    private let process: ProcessTree

    init(_ process: ProcessTree, in workers: ShardWorkers) {
      self.workers = workers
      self.process = process
      workers.callBegan(in: process)
    }

    deinit { workers.callEnded(in: process) }
  }

  private struct State {
    /// The number of the shard's calls in each process.
    var calls: [ProcessTree: Int] = [:]
    var timer: KillTimer?
  }

  private let state = Lock(State())

  private func callBegan(in process: ProcessTree) {
    state.withLock {
      $0.calls[process, default: 0] += 1
      if $0.calls[process] == 1 { $0.timer?.add(process) }
    }
  }

  private func callEnded(in process: ProcessTree) {
    state.withLock {
      $0.calls[process]? -= 1
      guard $0.calls[process] == 0 else { return }
      $0.calls[process] = nil
      $0.timer?.remove(process)
    }
  }

  /// Makes `timer` the one that kills the processes.
  func move(to timer: KillTimer?) {
    state.withLock {
      guard $0.timer !== timer else { return }
      for process in $0.calls.keys {
        timer?.add(process)
        $0.timer?.remove(process)
      }
      $0.timer = timer
    }
  }

  func kill() { state.withLock { for process in $0.calls.keys { process.killGroup() } } }
}
