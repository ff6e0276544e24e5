/// The IP address families that this machine can use, and which of them a connection tries first.
package enum AddressPreference: Sendable {
  /// This machine has no routable IPv6 address, so AAAA is queried only for names without an A record.
  case ipv4Only
  case ipv4First, ipv6First

  /// Derives the preference from this machine's configuration.
  ///
  /// - Parameters:
  ///   - interfaces: the addresses of this machine's network interfaces.
  ///   - gaiConf: the contents of gai.conf(5), in which an operator can give IPv4 precedence over IPv6.
  package init(interfaces: [IPBytes], gaiConf: String) {
    let prefixes = interfaces.filter { $0.count == 16 }.map { $0[0] }
    // The first byte of an IPv6 address identifies global unicast (2000::/3) and unique local (fc00::/7) addresses.
    let hasGlobal = prefixes.contains { $0 & 0xe0 == 0x20 }
    let hasUniqueLocal = prefixes.contains { $0 & 0xfe == 0xfc }
    // In gai.conf, `::ffff:0:0/96` means all IPv4 addresses. IPv4 is preferred if its precedence exceeds 40, which is
    // the default precedence of IPv6 (RFC 6724, section 2.1).
    let favorsIPv4 = ConfigurationLines.words(in: gaiConf).contains {
      $0.count == 3 && $0[0] == "precedence" && $0[1] == "::ffff:0:0/96" && Int($0[2]) ?? 0 > 40
    }
    self = hasGlobal && !favorsIPv4 ? .ipv6First : hasGlobal || hasUniqueLocal ? .ipv4First : .ipv4Only
  }

  /// Returns the addresses grouped by family: IPv4 first for `ipv4First`, and IPv6 first for `ipv6First` and
  /// `ipv4Only`.
  ///
  /// With `ipv4Only`, a list can contain both families only if it comes from /etc/hosts, as for `localhost`. IPv6 goes
  /// first to match the C library, which returns `::1` first in that case.
  func sorted(_ addresses: [IPBytes]) -> [IPBytes] {
    guard addresses.count > 1 else { return addresses }
    let length = self == .ipv4First ? 4 : 16
    return addresses.filter { $0.count == length } + addresses.filter { $0.count != length }
  }
}
