import Glibc

/// Finds processes by scanning `/proc`: descendants that are still running and must be terminated, and zombies. Every
/// call blocks.
package enum StrayProcesses {
  /// Sends SIGTERM to every process that has inherited `mark`, regardless of its process group or session. The calling
  /// process is excluded. Waits up to `gracePeriod` for them to exit, then sends SIGKILL to every marked process that
  /// is still running.
  package static func terminate(with mark: ProcessMark, gracePeriod: Duration) {
    for stray in strays(with: mark) { kill(stray, SIGTERM) }
    let maxPolls = max(1, Int(gracePeriod / .milliseconds(50)))
    for _ in 0..<maxPolls {
      guard !strays(with: mark).isEmpty else { return }
      usleep(50_000)
    }
    // Process groups are killed too, because the scan misses the children that start during it.
    for stray in strays(with: mark) { for target in [-stray, stray] { kill(target, SIGKILL) } }
  }

  private static func strays(with mark: ProcessMark) -> [pid_t] {
    allPIDs.filter { $0 != getpid() && mark.matches(environment: environment(of: $0), limits: limits(of: $0)) }
  }

  /// The children of this process that have exited and have not been reaped.
  static var zombies: Set<pid_t> {
    let ownPID = getpid()
    return Set(allPIDs.filter { id in state(of: id).map { $0.isZombie && $0.parent == ownPID } ?? false })
  }

  /// The PIDs of all processes in `/proc`.
  static var allPIDs: [pid_t] { ((try? Directory.names(in: "/proc")) ?? []).compactMap { pid_t($0) } }

  /// Returns the contents of `/proc/PID/environ`; empty if the process has exited or belongs to another user.
  private static func environment(of id: pid_t) -> [UInt8] { (try? File.contents(at: "/proc/\(id)/environ")) ?? [] }

  private static func limits(of id: pid_t) -> [UInt8] { (try? File.contents(at: "/proc/\(id)/limits")) ?? [] }

  private static func state(of id: pid_t) -> (isZombie: Bool, parent: pid_t)? {
    // The `comm` field is in parentheses and may contain any character, so parse from the last `)`.
    let text = (try? File.contents(at: "/proc/\(id)/stat")) ?? []
    guard let closingParenthesis = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
    let fields = text[(closingParenthesis + 1)...].split(separator: UInt8(ascii: " "), maxSplits: 2)
    guard fields.count > 1, let parent = pid_t(String(decoding: fields[1], as: UTF8.self)) else { return nil }
    return (fields[0].elementsEqual([UInt8(ascii: "Z")]), parent)
  }
}
