import Glibc

/// A snapshot of this process's resource usage: CPU time, resident memory and file descriptors (proc(5)).
package struct ProcessUsage: Sendable {
  package let cpuSeconds: Double
  package let residentBytes: Int
  package let openDescriptors: Int
  package let descriptorLimit: Int
  /// The process start time in seconds since the Unix epoch; 0 if it is unavailable.
  package let startedAt: Double

  package init() {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    cpuSeconds = Self.seconds(time)
    residentBytes = ResidentMemory.bytes
    openDescriptors = Self.countDescriptors()
    descriptorLimit = ProcessSetup.openFileLimit
    startedAt = Self.startTime
  }

  private static func seconds(_ time: timespec) -> Double { Double(time.tv_sec) + Double(time.tv_nsec) / 1e9 }

  // MARK: File descriptors

  /// Returns the number of open file descriptors. Since Linux 6.2, stat(2) reports that number as the size of
  /// `/proc/self/fd`. Older kernels report a size of 0, so there the directory's entries are counted instead.
  private static func countDescriptors() -> Int {
    if let size = try? FileStatus(at: "/proc/self/fd").size, size > 0 { return size }
    // Exclude the file descriptor that is used to read the directory.
    return max(0, ((try? Directory.names(in: "/proc/self/fd").count) ?? 0) - 1)
  }

  // MARK: Start time

  /// The process start time in seconds since the Unix epoch. It is computed only once, because a later computation
  /// would give a different result if the wall clock had been adjusted.
  private static let startTime = readStartTime() ?? 0

  /// Reads the start time, which the kernel reports in clock ticks since boot, and converts it to Unix time.
  private static func readStartTime() -> Double? {
    let status = (try? File.contents(at: "/proc/self/stat", limit: 1_024)) ?? []
    // Field 2, the parenthesized command name, may contain any character, so parse from the last `)`. `fields` then
    // starts at field 3, which puts `starttime` (field 22) at index 19.
    guard let closingParenthesis = status.lastIndex(of: UInt8(ascii: ")")) else { return nil }
    let fields = status[(closingParenthesis + 1)...].split(separator: UInt8(ascii: " "))
    guard fields.count > 19, let ticks = Double(String(decoding: fields[19], as: UTF8.self)) else { return nil }
    var sinceBoot = timespec()
    var wallClock = timespec()
    clock_gettime(CLOCK_BOOTTIME, &sinceBoot)
    clock_gettime(CLOCK_REALTIME, &wallClock)
    return seconds(wallClock) - (seconds(sinceBoot) - ticks / Double(sysconf(Int32(_SC_CLK_TCK))))
  }
}
