import Glibc

/// Processes that are nobody's any more, found in `/proc`. Every call blocks.
package enum StrayProcesses {
  /// Ends all processes that carry a mark, in whatever group or session they are: they were started by one that got it
  /// from us. What has not ended after `patience` is killed.
  package static func end(with mark: ProcessMark, patience: Duration) {
    func strays() -> [pid_t] {
      all.filter { id in
        id != getpid() && mark.isCarried(environment: environment(of: id), limits: limits(of: id))
      }
    }
    for stray in strays() { kill(stray, SIGTERM) }
    let looks = max(1, Int(patience / .milliseconds(50)))
    for _ in 0..<looks {
      guard !strays().isEmpty else { return }
      usleep(50_000)
    }
    for stray in strays() { kill(stray, SIGKILL) }
  }

  /// Children of this process that have ended and that nobody has asked about.
  static var zombies: Set<pid_t> {
    let own = getpid()
    return Set(all.filter { id in state(of: id).map { $0.isZombie && $0.parent == own } ?? false })
  }

  static var all: [pid_t] { ((try? Directory.names(in: "/proc")) ?? []).compactMap { pid_t($0) } }

  /// Empty for one that has ended, and for other users' processes.
  private static func environment(of id: pid_t) -> [UInt8] { (try? File.contents(at: "/proc/\(id)/environ")) ?? [] }

  private static func limits(of id: pid_t) -> [UInt8] { (try? File.contents(at: "/proc/\(id)/limits")) ?? [] }

  private static func state(of id: pid_t) -> (isZombie: Bool, parent: pid_t)? {
    // The name before it, in parentheses, may hold anything.
    let text = (try? File.contents(at: "/proc/\(id)/stat")) ?? []
    guard let close = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
    let fields = text[(close + 1)...].split(separator: UInt8(ascii: " "), maxSplits: 2)
    guard fields.count > 1, let parent = pid_t(String(decoding: fields[1], as: UTF8.self)) else { return nil }
    return (fields[0].elementsEqual([UInt8(ascii: "Z")]), parent)
  }
}
