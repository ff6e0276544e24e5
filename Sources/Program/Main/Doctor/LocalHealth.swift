import Glibc
import Gossip
import HTTP
import Loop
import Role

/// The local checks of `ignareo doctor`: whether this machine has the resources to run a coordinator or node. The
/// checks take the kernel's values as parameters, so that tests can supply their own.
enum LocalHealth {
  /// The default gossip and HTTP ports of coordinators and nodes.
  static let ports = [MemberRole.coordinator, .node]
    .flatMap { role in MemberPort.allCases.map { Int($0.defaultAddress(for: role).port) } }.sorted()

  static func diagnoses(data: String) -> [Diagnosis] {
    [
      openFiles(ProcessSetup.openFileLimit), memory(MachineMemory.bytes),
      ephemeralPorts(File.text(at: "/proc/sys/net/ipv4/ip_local_port_range"), PortUsage.reservedPorts),
      disk(data),
    ]
  }

  static func openFiles(_ limit: Int) -> Diagnosis {
    guard limit < 4_096 else { return .ok("open files", "\(Quantity.count(limit)) at once") }
    return .failed("open files", "\(limit) at once: tasks will wait for connections", "ulimit -n 65536")
  }

  static func memory(_ bytes: Int) -> Diagnosis {
    let text = "\(bytes >> 20) MiB for this machine or container"
    guard bytes < 512 << 20 else { return .ok("memory", text) }
    return .failed("memory", text, "run fewer tasks at once: ignareo node --capacity 1000 --memory 200MiB")
  }

  /// Checks whether outgoing connections could occupy one of the default `ports`.
  ///
  /// - Parameters:
  ///   - range: the range of ephemeral ports that Linux uses for outgoing connections, such as `32768 60999`.
  ///   - reserved: the ports that Linux excludes from that range, such as `7946-7947,55555`.
  static func ephemeralPorts(_ range: String, _ reserved: String) -> Diagnosis {
    let bounds = range.split { $0.isWhitespace }.compactMap { Int($0) }
    let reservedRanges = reserved.split { $0 == "," || $0.isWhitespace }.compactMap { part -> ClosedRange<Int>? in
      let limits = part.split(separator: "-").compactMap { Int($0) }
      guard let first = limits.first, let last = limits.last, first <= last else { return nil }
      return first...last
    }
    let conflicts = ports.filter { port in
      bounds.count == 2 && bounds[0] <= port && port <= bounds[1] && !reservedRanges.contains { $0.contains(port) }
    }
    guard !conflicts.isEmpty else { return .ok("ports", "no conflict with ephemeral ports") }
    let list = conflicts.map(String.init).joined(separator: ",")
    return .advice(
      "ports", "outgoing connections may use \(list) as ephemeral ports, which delays startup",
      PortUsage.reservationCommand(of: conflicts, keeping: reserved))
  }

  private static func disk(_ directory: String) -> Diagnosis {
    // If the data directory does not exist yet, check the file system of the working directory instead.
    guard let space = DiskSpace(at: directory) ?? DiskSpace(at: ".") else {
      return .failed(
        "disk", "\(directory) cannot be read: \(String(cString: strerror(errno)))",
        "specify a directory with --data DIR")
    }
    return space.freeBytes.map { disk(directory, free: $0) }
      ?? .ok("disk", "the free space for \(directory) is unknown")
  }

  static func disk(_ directory: String, free: Int) -> Diagnosis {
    let text = "\(free >> 20) MiB free for \(directory)"
    guard free < 1 << 30 else { return .ok("disk", text) }
    return .failed("disk", text, "free disk space, or reduce retention: ignareo coordinator --keep 1d,500MiB")
  }
}
