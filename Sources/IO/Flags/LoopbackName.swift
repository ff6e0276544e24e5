package import Loop

/// Detects host names that this machine resolves to a loopback address, although other machines may resolve them to a
/// network address. The usual cause is the line `127.0.1.1 HOSTNAME`, which Debian and Ubuntu write to /etc/hosts.
package enum LoopbackName {
  /// Returns whether `address` is a loopback address although `host` is neither an IP literal nor a name like
  /// `localhost`.
  ///
  /// - Parameter address: the address that `host` resolved to.
  package static func isUnexpectedLoopback(_ host: String, _ address: SocketAddress) -> Bool {
    guard address.isLoopback, !host.allSatisfy({ $0.isNumber || $0 == "." }), !host.contains(":") else { return false }
    return !host.lowercased().split { $0 == "." || $0 == "-" }.contains {
      $0.hasPrefix("localhost") || $0 == "loopback"
    }
  }

  /// Returns whether `host` is this machine's own host name and unexpectedly resolved to loopback (see
  /// `isUnexpectedLoopback`). Returns false for other names that map to loopback, such as an alias for local testing.
  ///
  /// `host` counts as this machine's name if it resolves to 127.0.1.1, or if it has the same first DNS label as the
  /// system's host name.
  ///
  /// - Parameter addresses: the addresses of `host`, in the resolver's order.
  package static func isOwnHostName(_ host: String, _ addresses: [SocketAddress]) -> Bool {
    guard let first = addresses.first, isUnexpectedLoopback(host, first) else { return false }
    return addresses.contains { $0.ipBytes == [127, 0, 1, 1] } || HostName.current.map(firstLabel) == firstLabel(host)
  }

  private static func firstLabel(_ name: String) -> String { name.prefix { $0 != "." }.lowercased() }
}
