import Clockwork
import Glibc

/// Measures the CPU and memory that this process uses together with its descendants. `measure` blocks.
package struct ResourceMeter: Sendable {
  package struct Reading: Sendable {
    /// The average number of CPU cores used since the previous reading; zero in the first reading.
    package let cores: Double
    package let residentBytes: Int
  }

  /// The result of a scan of this process's descendants.
  private struct DescendantScan {
    /// The number of children that this process had spawned before the scan (`ChildProcess.spawnCount`).
    var spawnCount = 0
    /// The CPU time that each descendant had used at the time of the scan, from `cpuClock(of:)`. It serves only to
    /// detect activity in `isUpToDate`.
    var cpuClocks: [pid_t: Duration] = [:]
    var cpuTime = Duration.zero
    var residentBytes = 0

    /// Whether this scan is still accurate: this process has spawned no child since, and no descendant has exited or
    /// used CPU time. A descendant that has not run cannot have forked or allocated memory. This check avoids needless
    /// scans, which are expensive because they read a file for every process on the machine.
    var isUpToDate: Bool {
      spawnCount == ChildProcess.spawnCount && cpuClocks.allSatisfy { ResourceMeter.cpuClock(of: $0) == $1 }
    }

    static func scan() -> DescendantScan {
      var found = DescendantScan(spawnCount: ChildProcess.spawnCount)
      for descendant in ProcessTrees.descendants {
        found.cpuClocks[descendant.id] = ResourceMeter.cpuClock(of: descendant.id) ?? .zero
        found.cpuTime += descendant.cpuTime
        found.residentBytes += ProcessTrees.residentBytes(of: descendant.id)
      }
      return found
    }
  }

  private var descendants = DescendantScan()
  private var previous: (cpuTime: Duration, at: Instant)?

  package init() {}

  package mutating func measure() -> Reading {
    if !descendants.isUpToDate { descendants = .scan() }
    let cpuTime = Self.ownCPUTime + descendants.cpuTime
    let now = MonotonicClock.now
    // Clamp at zero: the total CPU time decreases when an orphaned process is reparented and stops being a descendant.
    let cores = previous.map { max(0, (cpuTime - $0.cpuTime) / max(now - $0.at, .milliseconds(1))) } ?? 0
    previous = (cpuTime, now)
    return Reading(cores: cores, residentBytes: ResidentMemory.bytes + descendants.residentBytes)
  }

  /// The CPU time of this process and its reaped children. The children are included so that the total does not drop
  /// when a child exits.
  private static var ownCPUTime: Duration {
    var usage = tms()
    times(&usage)
    return ProcessTrees.tick * (usage.tms_cutime + usage.tms_cstime) + (time(of: CLOCK_PROCESS_CPUTIME_ID) ?? .zero)
  }

  /// Returns the CPU time that a process has used, or nil if the process is gone. It reads the process's CPU-time
  /// clock, which has nanosecond resolution, whereas `/proc` counts ticks of 10 ms.
  private static func cpuClock(of id: pid_t) -> Duration? {
    var clock = clockid_t()
    return clock_getcpuclockid(id, &clock) == 0 ? time(of: clock) : nil
  }

  private static func time(of clock: clockid_t) -> Duration? {
    var time = timespec()
    return clock_gettime(clock, &time) == 0 ? Duration(time) : nil
  }
}
