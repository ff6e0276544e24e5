import Glibc

/// The memory available to this process: the physical memory, or the cgroup's limit if that is lower.
package enum MachineMemory {
  package static let bytes: Int = min(physical, ControlGroup.memoryBytes ?? .max)

  private static var physical: Int { sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)) }
}
