import Glibc

/// Measures the memory and CPU time of processes together with their descendants, using `/proc`. Every call blocks.
package enum ProcessTrees {
  package struct Usage: Sendable, Equatable {
    /// The resident memory that is not file-backed (`Pss_Anon` and `Pss_Shmem`). A page that N processes share counts
    /// as 1/N for each. Counting it in full would overstate the usage of forked workers and browsers, which share many
    /// pages.
    package var memoryBytes = 0
    /// The CPU time, including that of descendants that have exited and been reaped.
    package var cpuTime: Duration = .zero
  }

  /// A process in one of the measured trees.
  struct TreeProcess {
    let id: pid_t
    let root: pid_t
    /// The CPU time of the process, including that of the children it has reaped.
    let cpuTime: Duration
  }

  /// The fields of `/proc/PID/stat` that are needed: the parent's PID, the process group ID and the CPU time in ticks.
  private struct ProcessStat {
    let parent: pid_t
    let group: pid_t
    let ticks: Int
  }

  /// The duration of one clock tick, which is the unit of CPU time in `/proc`.
  static let tick = Duration.seconds(1) / max(1, sysconf(Int32(_SC_CLK_TCK)))

  /// Returns the usage of each process tree, keyed by the PID of its root.
  ///
  /// - Parameter roots: the PIDs of process group leaders, such as those that `ChildProcess` spawns.
  package static func usage(of roots: [Int32]) -> [Int32: Usage] {
    var usage = Dictionary(uniqueKeysWithValues: roots.map { ($0, Usage()) })
    for process in processes(of: Set(roots), in: allStats) {
      usage[process.root]!.memoryBytes += memory(of: process.id, counting: ["Pss_Anon:", "Pss_Shmem:"])
      usage[process.root]!.cpuTime += process.cpuTime
    }
    return usage
  }

  /// All descendants of this process.
  static var descendants: [TreeProcess] {
    let entries = allStats
    let ownPID = getpid()
    return processes(of: Set(entries.filter { $0.value.parent == ownPID }.keys), in: entries)
  }

  /// Returns the proportional set size (PSS) of a process: its resident memory, where a page that N processes share
  /// counts as 1/N.
  static func residentBytes(of id: pid_t) -> Int { memory(of: id, counting: ["Pss:"]) }

  private static var allStats: [pid_t: ProcessStat] {
    var entries: [pid_t: ProcessStat] = [:]
    for id in StrayProcesses.allPIDs { entries[id] = entry(id) }
    return entries
  }

  private static func processes(of roots: Set<pid_t>, in entries: [pid_t: ProcessStat]) -> [TreeProcess] {
    entries.compactMap { id, entry in
      root(of: id, entry, entries, roots).map { TreeProcess(id: id, root: $0, cpuTime: tick * entry.ticks) }
    }
  }

  /// Returns the root of the tree that process `id` belongs to, or nil if it belongs to none. If the ID of its process
  /// group is in `roots`, that ID is the result. If not, the result is the first PID in `roots` on the path from the
  /// process itself up through its ancestors.
  private static func root(of id: pid_t, _ entry: ProcessStat, _ entries: [pid_t: ProcessStat], _ roots: Set<pid_t>)
    -> pid_t?
  {
    if roots.contains(entry.group) { return entry.group }
    var ancestor = id
    var steps = 0
    // The entries are not an atomic snapshot, so the parent links may form a cycle. The step limit breaks it.
    while !roots.contains(ancestor), steps < 64, let next = entries[ancestor]?.parent, next > 1 {
      ancestor = next
      steps += 1
    }
    return roots.contains(ancestor) ? ancestor : nil
  }

  private static func entry(_ id: pid_t) -> ProcessStat? {
    // The `comm` field is in parentheses and may contain any character, so parse from the last `)`.
    let text = (try? File.contents(at: "/proc/\(id)/stat", limit: 1_024)) ?? []
    guard let closingParenthesis = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
    let fields = text[(closingParenthesis + 1)...].split(separator: UInt8(ascii: " ")).map {
      Int(String(decoding: $0, as: UTF8.self))
    }
    // `fields[0]` is field 3 in proc(5), the state. It is followed by the parent's PID and the process group ID.
    guard fields.count > 14, let parent = fields[1], let group = fields[2] else { return nil }
    // The ticks are the sum of utime, stime, cutime and cstime (proc(5), fields 14 to 17).
    return ProcessStat(
      parent: pid_t(parent), group: pid_t(group), ticks: fields[11...14].compactMap(\.self).reduce(0, +))
  }

  /// Returns the sum of the given `smaps_rollup` fields, converted from KiB to bytes.
  private static func memory(of id: pid_t, counting labels: [String]) -> Int {
    let lines = File.text(at: "/proc/\(id)/smaps_rollup").split(separator: "\n")
    return lines.filter { line in labels.contains { line.hasPrefix($0) } }
      .compactMap { $0.split(separator: " ").dropFirst().first.flatMap { Int($0) } }.reduce(0) { $0 + $1 << 10 }
  }
}
