/// The resource limits of this process's cgroup and its ancestors, in cgroup v1 and v2 (cgroups(7)).
enum ControlGroup {
  /// The lowest memory limit, in bytes, of the cgroup and its ancestors; nil if none has a limit.
  static var memoryBytes: Int? {
    let v2 = directories(of: "").flatMap { numbers(in: "\($0)/memory.max") }
    let v1 = directories(of: "memory").flatMap { numbers(in: "\($0)/memory.limit_in_bytes") }
    return (v2 + v1).min()
  }

  /// The lowest CPU quota, in cores, of the cgroup and its ancestors; nil if none has a quota.
  static var cores: Double? {
    let v2 = directories(of: "").map { numbers(in: "\($0)/cpu.max") }
    let v1 = directories(of: "cpu").map {
      numbers(in: "\($0)/cpu.cfs_quota_us") + numbers(in: "\($0)/cpu.cfs_period_us")
    }
    // A limited cgroup yields two numbers: its quota and its period. An unlimited one yields only the period, and is
    // skipped.
    return (v2 + v1).filter { $0.count == 2 }.map { Double($0[0]) / Double($0[1]) }.min()
  }

  /// Returns the positive integers in a file. Omits `max` and `-1`, which mean "unlimited".
  private static func numbers(in path: String) -> [Int] {
    File.text(at: path).split(whereSeparator: \.isWhitespace).compactMap { Int($0) }.filter { $0 > 0 }
  }

  /// Returns the directories of this process's cgroup and its ancestors, up to and including the cgroup mount point.
  /// Some of them may not exist: in a container, `/proc/self/cgroup` may give the path as the host sees it. The
  /// container's own limits are then found at the mount point.
  ///
  /// - Parameter controller: the cgroup v1 controller, or empty for cgroup v2.
  private static func directories(of controller: String) -> [String] {
    File.text(at: "/proc/self/cgroup").split(separator: "\n").flatMap { line -> [String] in
      // Each line is `hierarchy-ID:controller-list:cgroup-path`. The controller list is empty for cgroup v2.
      let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard fields.count == 3,
        fields[1].split(separator: ",", omittingEmptySubsequences: false).contains(controller[...])
      else { return [] }
      let path = fields[2].split(separator: "/")
      return (0...path.count).map { "/sys/fs/cgroup/\(controller)/" + path.prefix($0).joined(separator: "/") }
    }
  }
}
