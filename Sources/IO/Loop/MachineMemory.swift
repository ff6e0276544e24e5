import Glibc

/// How much memory this process may use: the machine's, or that of the container that it runs in.
package enum MachineMemory {
  package static let bytes: Int = min(physical, ControlGroup.memoryBytes ?? .max)

  private static var physical: Int { sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)) }
}
