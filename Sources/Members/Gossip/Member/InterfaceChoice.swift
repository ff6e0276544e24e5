import Loop

/// Heuristics for choosing a cluster member's advertise address (the one that other members connect to) among this
/// machine's network interfaces. `AdvertisedHost` uses them when gossip listens on a wildcard address.
enum InterfaceChoice {
  /// The prefixes of the interface names that Docker, Podman, Kubernetes, LXC and libvirt give their host-local
  /// bridges.
  private static let bridgePrefixes = [
    "docker", "podman", "cni", "cbr", "flannel", "kube-", "lxcbr", "lxdbr", "incusbr", "virbr",
  ]

  /// Returns the address to advertise, among the routable addresses of the requested family. Any other interface is
  /// preferred to a container bridge. Within each of those two groups, the first private address is preferred to the
  /// first public one. Returns the loopback address if no address is routable.
  static func best(of interfaces: [(interface: String, address: SocketAddress)], isIPv6: Bool) -> SocketAddress {
    func rank(_ entry: (interface: String, address: SocketAddress)) -> Int {
      (isContainerBridge(entry.interface) ? 2 : 0) + (entry.address.isPrivate ? 0 : 1)
    }
    let usable = interfaces.filter { $0.address.isIPv6 == isIPv6 && $0.address.isRoutable }
    return usable.min { rank($0) < rank($1) }?.address ?? SocketAddress(ip: isIPv6 ? "::1" : "127.0.0.1", port: 0)!
  }

  /// Returns whether `address` is on a container bridge while a non-bridge interface has a private address of the same
  /// family. That private address is the better one to advertise: members in local containers can reach both addresses,
  /// but members on other hosts cannot reach the bridge.
  static func isAvoidableBridgeAddress(
    _ address: SocketAddress, among interfaces: [(interface: String, address: SocketAddress)]
  )
    -> Bool
  {
    interfaces.contains { $0.address.ip == address.ip && isContainerBridge($0.interface) }
      && interfaces.contains {
        $0.address.isIPv6 == address.isIPv6 && $0.address.isPrivate && !isContainerBridge($0.interface)
      }
  }

  /// Returns whether the interface name is that of a container bridge. Docker names the bridge of a user-defined
  /// network `br-` followed by a hex ID. Names such as `br0` or `br-lan` do not count: they are usually the host's
  /// uplink.
  private static func isContainerBridge(_ name: String) -> Bool {
    bridgePrefixes.contains(where: name.hasPrefix)
      || name.hasPrefix("br-") && name.count >= 9 && name.dropFirst(3).allSatisfy(\.isHexDigit)
  }
}

extension SocketAddress {
  /// Whether the address is neither loopback nor link-local (fe80::/10, 169.254.0.0/16).
  var isRoutable: Bool {
    if isLoopback { return false }
    return isIPv6 ? !(ipBytes[0] == 0xfe && ipBytes[1] & 0xc0 == 0x80) : !(ipBytes[0] == 169 && ipBytes[1] == 254)
  }

  /// Whether the address is in a private range: those of RFC 1918, or fc00::/7 (RFC 4193).
  var isPrivate: Bool {
    if isIPv6 { return ipBytes[0] & 0xfe == 0xfc }
    switch (ipBytes[0], ipBytes[1]) {
    case (10, _), (172, 16...31), (192, 168): return true
    default: return false
    }
  }

  /// Whether the address is in the shared address space 100.64.0.0/10 (RFC 6598), which VPNs such as Tailscale use.
  var isInSharedAddressSpace: Bool { !isIPv6 && ipBytes[0] == 100 && 64...127 ~= ipBytes[1] }
}
