package import JSON

/// How much of its machine a member uses, with its worker processes: `resources` in `GET /status` and `GET /nodes`.
package struct MemberResources: Equatable, Sendable {
  /// The file system of a directory store.
  package struct Store: Equatable, Sendable {
    package let name: String
    package let freeBytes: Int
    package let totalBytes: Int

    package init(name: String, freeBytes: Int, totalBytes: Int) {
      (self.name, self.freeBytes, self.totalBytes) = (name, bounded(freeBytes), bounded(totalBytes))
    }

    /// Either bound alone would warn about a small disk that is empty, or a large one with plenty of space.
    package var isNearlyFull: Bool { freeBytes < 1 << 30 && freeBytes * 50 < totalBytes }
  }

  /// Cores in use, to a thousandth.
  package let cpu: Double
  /// An integer, because released coordinators read a fraction as 0.
  package let cpuLimit: Int
  /// The cgroup's quota in cores, to a thousandth.
  package let cpuQuota: Double?
  package let memoryBytes: Int
  package let memoryLimitBytes: Int
  package let stores: [Store]

  package init(
    cpu: Double, cpuLimit: Int, cpuQuota: Double? = nil, memoryBytes: Int, memoryLimitBytes: Int, stores: [Store] = []
  ) {
    self.cpu = bounded(cores: cpu)
    self.cpuQuota = cpuQuota.map(bounded(cores:)).flatMap { $0 > 0 ? $0 : nil }
    (self.cpuLimit, self.stores) = (bounded(cpuLimit), stores)
    (self.memoryBytes, self.memoryLimitBytes) = (bounded(memoryBytes), bounded(memoryLimitBytes))
  }

  /// Nil unless it is an object with `cpu` and both memory sizes.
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

  package var isShortOfMemory: Bool { memoryLimitBytes > 0 && memoryBytes * 10 > memoryLimitBytes * 9 }

  /// Adds the member `resources` to an object.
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

/// JavaScript reads such a number exactly, and a small multiple of it cannot overflow.
private func bounded(_ number: Int) -> Int { max(0, min(number, 1 << 53)) }

private func bounded(cores: Double) -> Double {
  cores.isFinite ? (max(0, min(cores, 1e6)) * 1_000).rounded() / 1_000 : 0
}
