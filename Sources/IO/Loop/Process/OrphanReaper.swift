import Glibc

/// Reaps orphaned zombies when this process is PID 1 of a container. Orphans are reparented to PID 1, and nothing else
/// would wait for them.
///
/// A child that this program spawned must be left to the code that waits for its exit status. That code reaps it
/// promptly, so this class reaps only zombies that two consecutive scans, `LoopLimits.orphanReapInterval` apart, both
/// find.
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
