import CLinux
import Glibc

/// A child process that leads a process group, together with its descendants.
package struct ProcessTree: Hashable, Sendable {
  let leader: pid_t
  /// Identifies the descendants that have left the group.
  let mark: ProcessMark

  package init(_ child: ChildProcess, mark: ProcessMark) {
    leader = child.pid
    self.mark = mark
  }

  package static func == (left: Self, right: Self) -> Bool { left.leader == right.leader }
  package func hash(into hasher: inout Hasher) { hasher.combine(leader) }

  package func killGroup() { kill(-leader, SIGKILL) }
}

/// A snapshot of the process groups in which each `ProcessMark` occurs.
package struct MarkedGroups: Sendable {
  private var groups: [UInt: Set<pid_t>] = [:]

  /// Scans all processes, which blocks.
  package init() {
    for id in StrayProcesses.allPIDs {
      let limit = shim_locks_limit(id)
      guard limit != .max, case let group = getpgid(id), group > 0 else { continue }
      groups[limit, default: []].insert(group)
    }
  }

  subscript(mark: ProcessMark) -> Set<pid_t> { groups[mark.limit] ?? [] }
}
