/// This machine's name resolution configuration. It decides how each host name is resolved. The built-in resolver looks
/// a name up in /etc/hosts or DNS if that gives the same result as `getaddrinfo`. All other names go to `getaddrinfo`.
package struct ResolverConfiguration: Equatable, Sendable {
  /// The way in which one host name is resolved.
  enum Route: Equatable {
    case hostsFile([IPBytes])
    /// Query DNS for these names. If `fallsBackToSystem` is set and DNS fails, call `getaddrinfo`, because another NSS
    /// module may know the name.
    case dns([DomainName], fallsBackToSystem: Bool)
    /// Call `getaddrinfo`.
    case system
  }

  package var resolvConf = ResolvConf(servers: [])
  package var hosts = HostsFile()
  /// The NSS modules that nsswitch.conf lists for host names.
  package var sources = NameSources.system
  package var preference = AddressPreference.ipv4Only
  /// This machine's host name, in lowercase.
  package var hostName = ""

  /// The server list of a resolv.conf that points only to systemd-resolved's stub listener.
  private static let systemdResolvedStub = [NameServer(address: [127, 0, 0, 53])]

  /// Creates a configuration that delegates every lookup to the C library.
  package init() {}

  /// Returns how to resolve `host`, which must be lowercase.
  func route(_ host: String) -> Route {
    let name = host.utf8.last == UInt8(ascii: ".") ? String(host.dropLast()) : host
    guard Self.isOrdinaryHostName(name) else { return .system }
    for (index, source) in sources.sources.enumerated() {
      switch source {
      case .files: if let addresses = hosts[host] { return .hostsFile(preference.sorted(addresses)) }
      case .dns, .systemdResolved:
        guard !resolvConf.needsSystemResolver else { return .system }
        if source == .systemdResolved, mayDifferFromDNS(source, name) { return .system }
        let fallsBackToSystem =
          sources.sources.contains(.localNetworkNames)
          || sources.sources[(index + 1)...].contains { mayDifferFromDNS($0, name) }
        // systemd-resolved applies search domains only to single-label names, and for those this function has already
        // returned `.system`. So for that source, append a dot to turn off the search list.
        return .dns(
          resolvConf.candidates(for: source == .dns ? host : name + "."), fallsBackToSystem: fallsBackToSystem)
      default: if mayDifferFromDNS(source, name) { return .system }
      }
    }
    return .system
  }

  /// Returns whether `source` may resolve `name` differently from a direct DNS query.
  private func mayDifferFromDNS(_ source: NameSources.Source, _ name: String) -> Bool {
    switch source {
    case .dns: false
    case .other: true
    case .files: hosts[name] != nil
    case .multicast: name.hasSuffix(".local")
    case .localNetworkNames: !name.utf8.contains(UInt8(ascii: "."))
    case .myHostname:
      mayDifferFromDNS(.localNetworkNames, name) || name == hostName || name.hasSuffix(".localhost")
        || name.hasSuffix("localhost.localdomain")
    case .systemdResolved:
      resolvConf.servers != Self.systemdResolvedStub || mayDifferFromDNS(.myHostname, name)
        || mayDifferFromDNS(.multicast, name)
    }
  }

  /// Returns false if the name has a character other than a-z, 0-9, `-`, `_` and `.`. Also returns false if its last
  /// label starts with a digit, because `getaddrinfo` may parse such a name as an address: `127.1`, `0x7f000001`.
  private static func isOrdinaryHostName(_ name: String) -> Bool {
    var startsLabel = true
    var lastLabelIsNumeric = false
    for byte in name.utf8 {
      if startsLabel { lastLabelIsNumeric = (48...57).contains(byte) }
      startsLabel = byte == UInt8(ascii: ".")
      switch Unicode.Scalar(byte) {
      case "a"..."z", "0"..."9", "-", "_", ".": break
      default: return false
      }
    }
    return !lastLabelIsNumeric
  }
}
