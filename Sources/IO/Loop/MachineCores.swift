import Glibc

/// The number of CPU cores this process may use: the online cores, limited by its CPU affinity and cgroup quota.
package enum MachineCores {
  /// The usable cores, at least 1. A fractional quota is rounded up, so that all of it can be used.
  package static let count: Int = max(1, Int(min(Double(available), quota?.rounded(.up) ?? .infinity)))
  /// The cgroup's quota, which may be a fraction of a core; nil if there is none.
  package static let quota = ControlGroup.cores

  private static var available: Int { min(sysconf(Int32(_SC_NPROCESSORS_ONLN)), affinity ?? .max) }

  /// The number of CPUs in the affinity mask, which also reflects a cpuset (proc_pid_status(5)).
  private static var affinity: Int? {
    let label = "Cpus_allowed:"
    let line = File.text(at: "/proc/self/status").utf8.split(separator: 0x0a).lazy.map(Substring.init).first {
      $0.hasPrefix(label)
    }
    // The mask is in hexadecimal, with one bit set per allowed CPU.
    return line?.dropFirst(label.count).compactMap(\.hexDigitValue).reduce(0) { $0 + $1.nonzeroBitCount }
  }
}
