import Loop
package import Messages
package import Net

/// Samples this cluster member's CPU, memory and disk usage every five seconds, for `/nodes` (the member list) and
/// `/metrics`. Reading the latest sample never blocks.
package struct ResourceMonitor: Sendable {
  private static let period = Duration.seconds(5)

  private let process: Sampler<ResourceMeter.Reading>
  /// One sampler per store (a directory that downloads are written to). Each has its own thread, so that a hung mount
  /// does not delay other measurements.
  private let stores: [Sampler<MemberResources.Store>]

  /// Creates the monitor.
  ///
  /// - Parameter stores: the names and paths of the download directories whose free space is sampled.
  package init(stores: [(name: String, path: String)] = []) {
    process = Sampler("resources", every: Self.period, state: ResourceMeter()) { $0.measure() }
    self.stores = stores.map { name, path in
      Sampler("store-space", every: Self.period, state: ()) { _ in
        guard let space = DiskSpace(at: path), let free = space.freeBytes else { return nil }
        return MemberResources.Store(name: name, freeBytes: free, totalBytes: space.totalBytes)
      }
    }
  }

  package var latest: MemberResources? {
    process.latest.map {
      MemberResources(
        cpu: $0.cores, cpuLimit: MachineCores.count, cpuQuota: MachineCores.quota, memoryBytes: $0.residentBytes,
        memoryLimitBytes: MachineMemory.bytes, stores: stores.compactMap(\.latest))
    }
  }

  package func write(into metrics: inout MetricsWriter) {
    guard let resources = latest else { return }
    metrics.gauge("ignareo_cpu_cores", "Cores in use over five seconds, with worker processes.", resources.cpu)
    metrics.gauge("ignareo_cpu_limit_cores", "Cores that this member may use.", resources.cpuLimit)
    if let quota = resources.cpuQuota {
      metrics.gauge("ignareo_cpu_quota_cores", "The CPU quota of this member's container or cgroup.", quota)
    }
    metrics.gauge("ignareo_memory_bytes", "Resident memory, with worker processes.", resources.memoryBytes)
    metrics.gauge("ignareo_memory_limit_bytes", "Memory of the machine or container.", resources.memoryLimitBytes)
    guard !resources.stores.isEmpty else { return }
    metrics.gauge("ignareo_store_free_bytes", "Free space of each directory store.") {
      for store in resources.stores { $0.sample(store.freeBytes, ["store": store.name]) }
    }
    metrics.gauge("ignareo_store_total_bytes", "Size of each directory store's file system.") {
      for store in resources.stores { $0.sample(store.totalBytes, ["store": store.name]) }
    }
  }
}
