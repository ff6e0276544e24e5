/// The address families that this machine can use, and their order. A connection attempt falls back to the other
/// family.
package enum AddressPreference: Sendable {
  /// AAAA is queried only for names without an A record.
  case ipv4Only
  case ipv4First, ipv6First

  /// - Parameters:
  ///   - interfaces: the addresses of this machine's network interfaces.
  ///   - gaiConf: the contents of gai.conf(5), in which an operator can give IPv4 precedence.
  package init(interfaces: [IPBytes], gaiConf: String) {
    let prefixes = interfaces.filter { $0.count == 16 }.map { $0[0] }
    let hasGlobal = prefixes.contains { $0 & 0xe0 == 0x20 }
    let hasUniqueLocal = prefixes.contains { $0 & 0xfe == 0xfc }
    // Native IPv6 has precedence 40 (RFC 6724, section 2.1).
    let favorsIPv4 = ConfigurationLines.words(in: gaiConf).contains {
      $0.count == 3 && $0[0] == "precedence" && $0[1] == "::ffff:0:0/96" && Int($0[2]) ?? 0 > 40
    }
    self = hasGlobal && !favorsIPv4 ? .ipv6First : hasGlobal || hasUniqueLocal ? .ipv4First : .ipv4Only
  }

  /// Returns the addresses with the preferred family first. With `ipv4Only`, only /etc/hosts can yield both families,
  /// and then IPv6 (such as `::1`) comes first, as it does with the C library.
  func sorted(_ addresses: [IPBytes]) -> [IPBytes] {
    guard addresses.count > 1 else { return addresses }
    let length = self == .ipv4First ? 4 : 16
    return addresses.filter { $0.count == length } + addresses.filter { $0.count != length }
  }
}
