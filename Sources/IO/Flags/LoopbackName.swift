package import Loop

/// Recognizes host names that lead to this machine's loopback interface only here. Debian and Ubuntu write
/// `127.0.1.1 HOSTNAME` into /etc/hosts, while other machines resolve that name to a network address.
package enum LoopbackName {
  /// Whether a name resolved to loopback although it does not say so, as `localhost` or an address does.
  package static func isUnexpected(_ host: String, _ address: SocketAddress) -> Bool {
    guard address.isLoopback, !host.allSatisfy({ $0.isNumber || $0 == "." }), !host.contains(":") else { return false }
    return !host.lowercased().split { $0 == "." || $0 == "-" }.contains {
      $0.hasPrefix("localhost") || $0 == "loopback"
    }
  }

  /// Whether it is also this machine's host name, and not an alias that someone defined for local use.
  ///
  /// - Parameter addresses: the name's, in the resolver's order.
  package static func isOwn(_ host: String, _ addresses: [SocketAddress]) -> Bool {
    guard let first = addresses.first, isUnexpected(host, first) else { return false }
    return addresses.contains { $0.ipBytes == [127, 0, 1, 1] } || HostName.own.map(firstLabel) == firstLabel(host)
  }

  private static func firstLabel(_ name: String) -> String { name.prefix { $0 != "." }.lowercased() }
}
