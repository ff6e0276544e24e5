/// The IP address families that this machine can use, and which of them a connection tries first.
package enum AddressPreference: Sendable {
  /// This machine has no routable IPv6 address, so AAAA is queried only for names without an A record.
  case ipv4Only
  case ipv4First, ipv6First

  /// - Parameters:
  ///   - interfaces: the addresses of this machine's network interfaces.
  ///   - gaiConf: the contents of gai.conf(5), in which an operator can give IPv4 precedence.
  package init(interfaces: [IPBytes], gaiConf: String) {
    let prefixes = interfaces.filter { $0.count == 16 }.map { $0[0] }
    // The first byte of an IPv6 address identifies global unicast (2000::/3) and unique local (fc00::/7) addresses.
    let hasGlobal = prefixes.contains { $0 & 0xe0 == 0x20 }
    let hasUniqueLocal = prefixes.contains { $0 & 0xfe == 0xfc }
    // `::ffff:0:0/96` stands for IPv4, which is preferred if its precedence exceeds the 40 of native IPv6 (RFC 6724,
    // section 2.1).
    let favorsIPv4 = ConfigurationLines.words(in: gaiConf).contains {
      $0.count == 3 && $0[0] == "precedence" && $0[1] == "::ffff:0:0/96" && Int($0[2]) ?? 0 > 40
    }
    self = hasGlobal && !favorsIPv4 ? .ipv6First : hasGlobal || hasUniqueLocal ? .ipv4First : .ipv4Only
  }

  /// Returns the addresses with IPv4 first for `ipv4First`, and otherwise with IPv6 first.
  ///
  /// That includes `ipv4Only`. In that mode, a list with both families can only come from /etc/hosts, as for
  /// `localhost`, and the C library puts `::1` first there too.
  func sorted(_ addresses: [IPBytes]) -> [IPBytes] {
    guard addresses.count > 1 else { return addresses }
    let length = self == .ipv4First ? 4 : 16
    return addresses.filter { $0.count == length } + addresses.filter { $0.count != length }
  }
}
