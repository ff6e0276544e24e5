import Glibc

/// Reaps orphaned zombies when this process is PID 1 of a container. Orphans are reparented to PID 1, and nothing else
/// would wait for them.
///
/// Children that this program spawned are left to the code that waits for them: a zombie is reaped only if two
/// consecutive scans, several seconds apart, both find it.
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
