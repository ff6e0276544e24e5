import Glibc

/// What processes use together with all that they have started, as `/proc` tells. Every call blocks.
package enum ProcessTrees {
  package struct Usage: Sendable, Equatable {
    /// Resident and no file's; what several share is divided among them, as forks and browsers share much.
    package var memoryBytes = 0
    /// Of processors, those included that have ended and were waited for.
    package var processorTime: Duration = .zero
  }

  private struct Entry {
    let parent: pid_t
    let group: pid_t
    let ticks: Int
  }

  /// - Parameter roots: each the leader of its group, as `ChildProcess` makes them.
  package static func usage(of roots: [Int32]) -> [Int32: Usage] {
    var entries: [pid_t: Entry] = [:]
    for id in StrayProcesses.all { entries[id] = entry(id) }
    var usage = Dictionary(uniqueKeysWithValues: roots.map { ($0, Usage()) })
    for (id, entry) in entries {
      guard let root = root(of: id, entry, entries, usage) else { continue }
      usage[root]!.memoryBytes += memory(of: id)
      usage[root]!.processorTime += .milliseconds(1000 * entry.ticks / max(1, sysconf(Int32(_SC_CLK_TCK))))
    }
    return usage
  }

  /// Whose tree it belongs to: by its group, or by those who started it.
  private static func root(
    of id: pid_t, _ entry: Entry, _ entries: [pid_t: Entry], _ roots: [pid_t: Usage]
  ) -> pid_t? {
    if roots[entry.group] != nil { return entry.group }
    var (place, steps) = (id, 0)
    // Read one after the other, entries may make a circle.
    while roots[place] == nil, steps < 64, let next = entries[place]?.parent, next > 1 {
      (place, steps) = (next, steps + 1)
    }
    return roots[place] == nil ? nil : place
  }

  private static func entry(_ id: pid_t) -> Entry? {
    // The name before it, in parentheses, may hold anything.
    let text = KernelFile.bytes(at: "/proc/\(id)/stat", upTo: 1_024) ?? []
    guard let close = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
    let fields = text[(close + 1)...].split(separator: UInt8(ascii: " ")).map {
      Int(String(decoding: $0, as: UTF8.self))
    }
    guard fields.count > 14, let parent = fields[1], let group = fields[2] else { return nil }
    // Its own time, and that of its children that have ended (proc(5), fields 14 to 17).
    return Entry(parent: pid_t(parent), group: pid_t(group), ticks: fields[11...14].compactMap(\.self).reduce(0, +))
  }

  private static func memory(of id: pid_t) -> Int {
    let lines = KernelFile.text(at: "/proc/\(id)/smaps_rollup").split(separator: "\n")
    return lines.filter { $0.hasPrefix("Pss_Anon:") || $0.hasPrefix("Pss_Shmem:") }
      .compactMap { $0.split(separator: " ").dropFirst().first.flatMap { Int($0) } }.reduce(0) { $0 + $1 << 10 }
  }
}
