import Loop

/// The number of open connections per client address (per /64 for IPv6), for the server's per-address limit. Loopback
/// addresses are not counted, because all clients of a local reverse proxy share that address, and a local user has
/// other ways to overload the server.
struct ConnectionsPerAddress {
  private var counts: [[UInt8]: Int] = [:]

  func count(of address: SocketAddress) -> Int { counts[address.network] ?? 0 }

  mutating func add(_ address: SocketAddress) {
    if !address.isLoopback { counts[address.network, default: 0] += 1 }
  }

  mutating func remove(_ address: SocketAddress) {
    guard let count = counts[address.network] else { return }
    counts[address.network] = count == 1 ? nil : count - 1
  }
}
