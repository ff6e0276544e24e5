import Glibc

/// The number of CPU cores this process may use: the online cores, limited by its CPU affinity and cgroup quota.
package enum MachineCores {
  /// The number of usable cores, at least 1. A fractional quota is rounded up, so that the whole quota can be used: a
  /// quota of 1.5 cores gives 2.
  package static let count: Int = max(1, Int(min(Double(available), quota?.rounded(.up) ?? .infinity)))
  /// The cgroup's CPU quota in cores, such as 1.5; nil if there is none.
  package static let quota = ControlGroup.cores

  private static var available: Int { min(sysconf(Int32(_SC_NPROCESSORS_ONLN)), affinity ?? .max) }

  /// The number of CPUs in this process's affinity mask, or nil if the mask cannot be read. A cgroup cpuset also
  /// restricts that mask (proc_pid_status(5)).
  private static var affinity: Int? {
    let label = "Cpus_allowed:"
    let line = File.text(at: "/proc/self/status").utf8.split(separator: 0x0a).lazy.map(Substring.init).first {
      $0.hasPrefix(label)
    }
    // The mask is in hexadecimal, with one bit set per allowed CPU.
    return line?.dropFirst(label.count).compactMap(\.hexDigitValue).reduce(0) { $0 + $1.nonzeroBitCount }
  }
}
