import Glibc

/// The resident set size (RSS) of this process.
package enum ResidentMemory {
  /// The RSS in bytes; 0 if it is unavailable.
  package static var bytes: Int {
    // The second field is the resident set size in pages (proc(5)).
    let fields = File.text(at: "/proc/self/statm").split(separator: " ")
    guard fields.count > 1, let pages = Int(fields[1]) else { return 0 }
    return pages * sysconf(Int32(_SC_PAGESIZE))
  }
}
