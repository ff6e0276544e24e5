package import Loop

/// Detects host names that resolve to loopback only on this machine. Debian and Ubuntu write `127.0.1.1 HOSTNAME` to
/// /etc/hosts, while other machines resolve that name to a network address.
package enum LoopbackName {
  /// Returns whether `host` resolved to loopback although it is neither an IP literal nor a name like `localhost`.
  package static func isUnexpectedLoopback(_ host: String, _ address: SocketAddress) -> Bool {
    guard address.isLoopback, !host.allSatisfy({ $0.isNumber || $0 == "." }), !host.contains(":") else { return false }
    return !host.lowercased().split { $0 == "." || $0 == "-" }.contains {
      $0.hasPrefix("localhost") || $0 == "loopback"
    }
  }

  /// Returns whether `host` unexpectedly resolved to loopback and is this machine's own host name, rather than an alias
  /// defined for local use. It counts as the machine's name if it resolves to 127.0.1.1 or if its first DNS label
  /// equals that of the system's host name.
  ///
  /// - Parameter addresses: the addresses of `host`, in the resolver's order.
  package static func isOwnHostName(_ host: String, _ addresses: [SocketAddress]) -> Bool {
    guard let first = addresses.first, isUnexpectedLoopback(host, first) else { return false }
    return addresses.contains { $0.ipBytes == [127, 0, 1, 1] } || HostName.current.map(firstLabel) == firstLabel(host)
  }

  private static func firstLabel(_ name: String) -> String { name.prefix { $0 != "." }.lowercased() }
}
