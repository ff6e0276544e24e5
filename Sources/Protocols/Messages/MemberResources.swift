package import JSON

/// The CPU, memory and disk usage of a cluster member (a node or a coordinator), including its workers (child processes
/// that run tasks): `resources` in `GET /status` and `GET /nodes`.
package struct MemberResources: Equatable, Sendable {
  /// The disk space of the file system that holds a directory store (a destination for downloads).
  package struct Store: Equatable, Sendable {
    package let name: String
    package let freeBytes: Int
    package let totalBytes: Int

    package init(name: String, freeBytes: Int, totalBytes: Int) {
      self.name = name
      self.freeBytes = clamped(freeBytes)
      self.totalBytes = clamped(totalBytes)
    }

    /// Whether the free space is both below 1 GiB and below 2% of the disk. The 1 GiB threshold alone would flag a
    /// small empty disk. The 2% threshold alone would flag a large disk that still has many GiB free.
    package var isNearlyFull: Bool { freeBytes < 1 << 30 && freeBytes * 50 < totalBytes }
  }

  /// The number of CPU cores in use, rounded to three decimals.
  package let cpu: Double
  /// The number of cores that the member may use, which the API documents as an integer. See `cpuQuota` for
  /// a fractional limit.
  package let cpuLimit: Int
  /// The cgroup's CPU quota in cores, rounded to three decimals; nil if there is none.
  package let cpuQuota: Double?
  package let memoryBytes: Int
  package let memoryLimitBytes: Int
  package let stores: [Store]

  package init(
    cpu: Double, cpuLimit: Int, cpuQuota: Double? = nil, memoryBytes: Int, memoryLimitBytes: Int, stores: [Store] = []
  ) {
    self.cpu = clamped(cores: cpu)
    self.cpuQuota = cpuQuota.map(clamped(cores:)).flatMap { $0 > 0 ? $0 : nil }
    self.cpuLimit = clamped(cpuLimit)
    self.stores = stores
    self.memoryBytes = clamped(memoryBytes)
    self.memoryLimitBytes = clamped(memoryLimitBytes)
  }

  /// Returns nil unless `json` is an object with `cpu` and both memory sizes.
  init?(_ json: JSONValue) {
    guard let cpu = json["cpu"]?.double, let memory = json["memory_bytes"]?.int,
      let limit = json["memory_limit_bytes"]?.int
    else { return nil }
    var stores: [Store] = []
    json["stores"]?.forEachMember { name, store in
      guard let free = store["free_bytes"]?.int else { return }
      stores.append(Store(name: name.string, freeBytes: free, totalBytes: store["total_bytes"]?.int ?? 0))
    }
    self.init(
      cpu: cpu, cpuLimit: json["cpu_limit"]?.int ?? 0, cpuQuota: json["cpu_quota"]?.double, memoryBytes: memory,
      memoryLimitBytes: limit, stores: stores)
  }

  /// Whether more than 90% of the memory limit is in use.
  package var isLowOnMemory: Bool { memoryLimitBytes > 0 && memoryBytes * 10 > memoryLimitBytes * 9 }

  /// Writes the `resources` member into an open object.
  package func write(into object: inout JSONWriter) {
    object.object("resources") {
      $0.member("cpu", cpu)
      $0.member("cpu_limit", cpuLimit)
      $0.member("cpu_quota", ifPresent: cpuQuota)
      $0.member("memory_bytes", memoryBytes)
      $0.member("memory_limit_bytes", memoryLimitBytes)
      $0.object("stores") { object in
        for store in stores {
          object.object(store.name) {
            $0.member("free_bytes", store.freeBytes)
            $0.member("total_bytes", store.totalBytes)
          }
        }
      }
    }
  }
}

/// Clamps a number to 0...2^53, so that JavaScript reads it exactly and a small multiple of it cannot overflow.
private func clamped(_ number: Int) -> Int { max(0, min(number, 1 << 53)) }

private func clamped(cores: Double) -> Double {
  cores.isFinite ? (max(0, min(cores, 1e6)) * 1_000).rounded() / 1_000 : 0
}
