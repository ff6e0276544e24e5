import Glibc

/// Reaps what a container's first process inherits: the children of whoever ended there, which nobody else would ever
/// ask about.
///
/// Children of this program's own are left to those who wait for them: only what is found ended twice, some seconds
/// apart, has nobody.
/// Guarded by: the loop's thread.
package final class OrphanWatch: @unchecked Sendable {
  private let loop: EventLoop
  private var timer: LoopTimer?
  private var ended: Set<pid_t> = []

  /// Nil unless this is process 1.
  package init?(on loop: EventLoop) {
    guard getpid() == 1 else { return nil }
    self.loop = loop
    look()
  }

  private func look() {
    let zombies = StrayProcesses.zombies
    for id in ended.intersection(zombies) { waitpid(id, nil, WNOHANG) }
    ended = zombies
    timer = loop.schedule(after: LoopLimits.orphanLook) { [weak self] in self?.look() }
  }

  package func close() { timer?.cancel() }
}
