import Glibc

/// What processes use together with all that they have started, as `/proc` tells. Every call blocks.
package enum ProcessTrees {
  package struct Usage: Sendable, Equatable {
    /// Resident and no file's; what several share is divided among them, as forks and browsers share much.
    package var memoryBytes = 0
    /// Of processors, those included that have ended and were waited for.
    package var processorTime: Duration = .zero
  }

  struct Member {
    let id: pid_t
    let root: pid_t
    /// Includes that of the children which it has reaped.
    let cpuTime: Duration
  }

  private struct Entry {
    let parent: pid_t
    let group: pid_t
    let ticks: Int
  }

  /// The kernel's unit of CPU time.
  static let tick = Duration.seconds(1) / max(1, sysconf(Int32(_SC_CLK_TCK)))

  /// - Parameter roots: each the leader of its group, as `ChildProcess` makes them.
  package static func usage(of roots: [Int32]) -> [Int32: Usage] {
    var usage = Dictionary(uniqueKeysWithValues: roots.map { ($0, Usage()) })
    for member in members(of: Set(roots), in: allEntries) {
      usage[member.root]!.memoryBytes += memory(of: member.id, counting: ["Pss_Anon:", "Pss_Shmem:"])
      usage[member.root]!.processorTime += member.cpuTime
    }
    return usage
  }

  /// The trees of all children of this process.
  static var descendants: [Member] {
    let (entries, own) = (allEntries, getpid())
    return members(of: Set(entries.filter { $0.value.parent == own }.keys), in: entries)
  }

  /// The proportional set size: resident pages, with the shared ones divided among their processes.
  static func residentBytes(of id: pid_t) -> Int { memory(of: id, counting: ["Pss:"]) }

  private static var allEntries: [pid_t: Entry] {
    var entries: [pid_t: Entry] = [:]
    for id in StrayProcesses.all { entries[id] = entry(id) }
    return entries
  }

  private static func members(of roots: Set<pid_t>, in entries: [pid_t: Entry]) -> [Member] {
    entries.compactMap { id, entry in
      root(of: id, entry, entries, roots).map { Member(id: id, root: $0, cpuTime: tick * entry.ticks) }
    }
  }

  /// Whose tree it belongs to: by its group, or by those who started it.
  private static func root(of id: pid_t, _ entry: Entry, _ entries: [pid_t: Entry], _ roots: Set<pid_t>) -> pid_t? {
    if roots.contains(entry.group) { return entry.group }
    var (place, steps) = (id, 0)
    // Read one after the other, entries may make a circle.
    while !roots.contains(place), steps < 64, let next = entries[place]?.parent, next > 1 {
      (place, steps) = (next, steps + 1)
    }
    return roots.contains(place) ? place : nil
  }

  private static func entry(_ id: pid_t) -> Entry? {
    // The name before it, in parentheses, may hold anything.
    let text = (try? File.contents(at: "/proc/\(id)/stat", limit: 1_024)) ?? []
    guard let close = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
    let fields = text[(close + 1)...].split(separator: UInt8(ascii: " ")).map {
      Int(String(decoding: $0, as: UTF8.self))
    }
    guard fields.count > 14, let parent = fields[1], let group = fields[2] else { return nil }
    // Its own time, and that of its children that have ended (proc(5), fields 14 to 17).
    return Entry(parent: pid_t(parent), group: pid_t(group), ticks: fields[11...14].compactMap(\.self).reduce(0, +))
  }

  private static func memory(of id: pid_t, counting labels: [String]) -> Int {
    let lines = File.text(at: "/proc/\(id)/smaps_rollup").split(separator: "\n")
    return lines.filter { line in labels.contains { line.hasPrefix($0) } }
      .compactMap { $0.split(separator: " ").dropFirst().first.flatMap { Int($0) } }.reduce(0) { $0 + $1 << 10 }
  }
}
