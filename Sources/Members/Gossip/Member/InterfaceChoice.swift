import Loop

/// Guesses which of this machine's addresses other hosts reach, when no route says so.
enum InterfaceChoice {
  /// The default names that Docker, Podman, Kubernetes, LXC and libvirt give their networks within one host.
  private static let bridgePrefixes = [
    "docker", "podman", "cni", "cbr", "flannel", "kube-", "lxcbr", "lxdbr", "incusbr", "virbr",
  ]

  /// The first private address, else the first public one, with container bridges last; loopback if there is none.
  static func best(of interfaces: [(interface: String, address: SocketAddress)], isIPv6: Bool) -> SocketAddress {
    func rank(_ entry: (interface: String, address: SocketAddress)) -> Int {
      (isContainerBridge(entry.interface) ? 2 : 0) + (entry.address.isPrivate ? 0 : 1)
    }
    let usable = interfaces.filter { $0.address.isIPv6 == isIPv6 && $0.address.isRoutable }
    return usable.min { rank($0) < rank($1) }?.address ?? SocketAddress(ip: isIPv6 ? "::1" : "127.0.0.1", port: 0)!
  }

  /// Whether the address is on a container bridge although this machine has a private network. A seed member in a
  /// local container reaches both, but members on other hosts reach only the latter.
  static func isInferior(_ address: SocketAddress, among interfaces: [(interface: String, address: SocketAddress)])
    -> Bool
  {
    interfaces.contains { $0.address.ip == address.ip && isContainerBridge($0.interface) }
      && interfaces.contains {
        $0.address.isIPv6 == address.isIPv6 && $0.address.isPrivate && !isContainerBridge($0.interface)
      }
  }

  /// Docker names a network's bridge `br-` and its ID, whereas `br0` or `br-lan` is usually the host's uplink.
  private static func isContainerBridge(_ name: String) -> Bool {
    bridgePrefixes.contains(where: name.hasPrefix)
      || name.hasPrefix("br-") && name.count >= 9 && name.dropFirst(3).allSatisfy(\.isHexDigit)
  }
}

extension SocketAddress {
  /// Whether the address is neither loopback nor link-local.
  var isRoutable: Bool {
    if isLoopback { return false }
    return isIPv6 ? !(ipBytes[0] == 0xfe && ipBytes[1] & 0xc0 == 0x80) : !(ipBytes[0] == 169 && ipBytes[1] == 254)
  }

  /// Whether the address is in a private range (RFC 1918, RFC 4193).
  var isPrivate: Bool {
    if isIPv6 { return ipBytes[0] & 0xfe == 0xfc }
    switch (ipBytes[0], ipBytes[1]) {
    case (10, _), (172, 16...31), (192, 168): return true
    default: return false
    }
  }

  /// Whether the address is in the shared range of RFC 6598, which VPNs such as Tailscale use.
  var isShared: Bool { !isIPv6 && ipBytes[0] == 100 && 64...127 ~= ipBytes[1] }
}
