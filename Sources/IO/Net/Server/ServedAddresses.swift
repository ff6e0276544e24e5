import Loop

/// How many connections each address has at a server. This machine's own are not counted: whoever is here has other
/// ways to be a burden, and proxies are here.
struct ServedAddresses {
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
