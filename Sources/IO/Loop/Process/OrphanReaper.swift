import Glibc

/// Reaps orphaned zombies when this process is PID 1 of a container. Orphans are reparented to PID 1, and nothing else
/// would wait for them.
///
/// This class must not reap a child that this program spawned, because `ChildProcess` needs that child's exit status.
/// `ChildProcess` reaps its children promptly, so a zombie that lingers is taken to be an orphan. A zombie is therefore
/// reaped only if two consecutive scans, `LoopLimits.orphanReapInterval` apart, both find it.
///
/// Guarded by: the loop's thread.
package final class OrphanReaper: @unchecked Sendable {
  private let loop: EventLoop
  private var timer: LoopTimer?
  private var previousZombies: Set<pid_t> = []

  /// Starts scanning for zombies. Returns nil unless this process is PID 1.
  package init?(on loop: EventLoop) {
    guard getpid() == 1 else { return nil }
    self.loop = loop
    scan()
  }

  private func scan() {
    let zombies = StrayProcesses.zombies
    for id in previousZombies.intersection(zombies) { waitpid(id, nil, WNOHANG) }
    previousZombies = zombies
    timer = loop.schedule(after: LoopLimits.orphanReapInterval) { [weak self] in self?.scan() }
  }

  package func close() { timer?.cancel() }
}
