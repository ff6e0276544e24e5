import Loop

/// The number of open connections per client address (per /64 for IPv6), used to enforce
/// `HTTPServerLimits.maxConnectionsPerAddress`.
///
/// Loopback addresses are not counted. All clients behind a local reverse proxy appear to come from one loopback
/// address, so they would share one limit. Limiting local users would gain nothing, because they have other ways to
/// overload the server.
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
