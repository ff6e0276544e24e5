import CLinux
import Glibc

/// This machine's own IP addresses.
package enum LocalAddresses {
  /// The addresses of the interfaces that are up, with port 0.
  package static var all: [(interface: String, address: SocketAddress)] {
    var list: UnsafeMutablePointer<ifaddrs>?
    guard getifaddrs(&list) == 0, let list else { return [] }
    defer { freeifaddrs(list) }
    return sequence(first: list, next: { $0.pointee.ifa_next }).compactMap { entry in
      guard entry.pointee.ifa_flags & UInt32(IFF_UP) != 0, let raw = entry.pointee.ifa_addr else { return nil }
      let family = Int32(raw.pointee.sa_family)
      guard family == AF_INET || family == AF_INET6 else { return nil }
      let size = family == AF_INET ? MemoryLayout<sockaddr_in>.size : MemoryLayout<sockaddr_in6>.size
      return SocketAddress(sockaddrBytes: UnsafeRawBufferPointer(start: raw, count: size)).map {
        (String(cString: entry.pointee.ifa_name), $0)
      }
    }
  }

  /// Returns whether a connection to `address` stays on this machine.
  package static func contain(_ address: SocketAddress) -> Bool {
    address.isLoopback || address.isUnspecified || all.contains { $0.address.ipBytes == address.ipBytes }
  }

  /// Returns the source address that the routing table selects for `peer`, or nil if there is no route or no socket can
  /// be opened. It connects a UDP socket to find out, which sends nothing.
  package static func sourceAddress(toward peer: SocketAddress) -> SocketAddress? {
    let descriptor = socket(peer.family, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    guard peer.withSockAddr({ connect(descriptor, $0, $1) }) == 0 else { return nil }
    return try? Socket.localAddress(descriptor)
  }

  /// The addresses of the interface that has the IPv4 default route.
  package static var ofDefaultRoute: [SocketAddress] {
    // The columns are interface, destination, gateway, flags, references, use, metric and mask. A default route has a
    // zero mask. The kernel lists routes with lower metrics first, so the first match is the preferred route.
    let routes = File.text(at: "/proc/net/route").split(separator: "\n").map { $0.split(separator: "\t") }
    guard let route = routes.first(where: { $0.count > 7 && $0[7] == "00000000" }) else { return [] }
    return all.filter { $0.interface == route[0] }.map(\.address)
  }
}
