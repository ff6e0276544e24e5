import Clockwork
import Glibc

/// Measures the CPU and memory that this process uses together with its descendants. `measure` blocks.
package struct ResourceMeter: Sendable {
  package struct Reading: Sendable {
    /// The cores in use since the previous reading; zero in the first.
    package let cores: Double
    package let residentBytes: Int
  }

  private struct Descendants {
    /// `ChildProcess.startCount` before the scan.
    var startCount = 0
    var cpuClocks: [pid_t: Duration] = [:]
    var cpuTime = Duration.zero
    var residentBytes = 0

    /// A scan reads a file for each process of the machine. Processes that have not run have neither forked nor
    /// allocated, so an idle member needs none.
    var areCurrent: Bool {
      startCount == ChildProcess.startCount && cpuClocks.allSatisfy { ResourceMeter.cpuClock(of: $0) == $1 }
    }

    static func scan() -> Descendants {
      var found = Descendants(startCount: ChildProcess.startCount)
      for member in ProcessTrees.descendants {
        found.cpuClocks[member.id] = ResourceMeter.cpuClock(of: member.id) ?? .zero
        found.cpuTime += member.cpuTime
        found.residentBytes += ProcessTrees.residentBytes(of: member.id)
      }
      return found
    }
  }

  private var descendants = Descendants()
  private var previous: (cpuTime: Duration, at: Instant)?

  package init() {}

  package mutating func measure() -> Reading {
    if !descendants.areCurrent { descendants = .scan() }
    let (cpuTime, now) = (Self.ownCPUTime + descendants.cpuTime, MonotonicClock.now)
    // The sum falls when a descendant is orphaned.
    let cores = previous.map { max(0, (cpuTime - $0.cpuTime) / max(now - $0.at, .milliseconds(1))) } ?? 0
    previous = (cpuTime, now)
    return Reading(cores: cores, residentBytes: ResidentMemory.bytes + descendants.residentBytes)
  }

  /// Includes that of reaped children, so that the sum does not fall when a worker is replaced.
  private static var ownCPUTime: Duration {
    var usage = tms()
    times(&usage)
    return ProcessTrees.tick * (usage.tms_cutime + usage.tms_cstime) + (time(of: CLOCK_PROCESS_CPUTIME_ID) ?? .zero)
  }

  /// In nanoseconds, while `/proc` counts ticks of 10 ms. Nil for a process that is gone.
  private static func cpuClock(of id: pid_t) -> Duration? {
    var clock = clockid_t()
    return clock_getcpuclockid(id, &clock) == 0 ? time(of: clock) : nil
  }

  private static func time(of clock: clockid_t) -> Duration? {
    var time = timespec()
    return clock_gettime(clock, &time) == 0 ? Duration(time) : nil
  }
}
