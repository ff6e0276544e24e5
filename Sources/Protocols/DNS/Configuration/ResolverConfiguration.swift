/// How this machine resolves names. It decides which names can bypass `getaddrinfo` and get the same result.
package struct ResolverConfiguration: Equatable, Sendable {
  enum Route: Equatable {
    case listed([IPBytes])
    /// `thenSystem`: another NSS module may know the name if DNS does not.
    case dns([DomainName], thenSystem: Bool)
    case system
  }

  package var resolvConf = ResolvConf(servers: [])
  package var hosts = HostsFile()
  package var sources = NameSources.system
  package var preference = AddressPreference.ipv4Only
  /// This machine's, in lower case.
  package var hostName = ""

  private static let resolvedStub = [NameServer(address: [127, 0, 0, 53])]

  /// Leaves every name to the C library.
  package init() {}

  /// - Parameter host: in lower case.
  func route(_ host: String) -> Route {
    let name = host.utf8.last == UInt8(ascii: ".") ? String(host.dropLast()) : host
    guard Self.isOrdinary(name) else { return .system }
    for (index, source) in sources.sources.enumerated() {
      switch source {
      case .files: if let addresses = hosts[host] { return .listed(preference.sorted(addresses)) }
      case .dns, .resolved:
        guard !resolvConf.needsSystem else { return .system }
        if source == .resolved, mayKnow(source, name) { return .system }
        let thenSystem =
          sources.sources.contains(.neighbors) || sources.sources[(index + 1)...].contains { mayKnow($0, name) }
        // systemd-resolved applies search domains to single labels only.
        return .dns(resolvConf.candidates(for: source == .dns ? host : name + "."), thenSystem: thenSystem)
      default: if mayKnow(source, name) { return .system }
      }
    }
    return .system
  }

  /// Whether `source` may know more about `name` than the name servers do.
  private func mayKnow(_ source: NameSources.Source, _ name: String) -> Bool {
    switch source {
    case .dns: false
    case .other: true
    case .files: hosts[name] != nil
    case .multicast: name.hasSuffix(".local")
    case .neighbors: !name.utf8.contains(UInt8(ascii: "."))
    case .ownNames:
      mayKnow(.neighbors, name) || name == hostName || name.hasSuffix(".localhost")
        || name.hasSuffix("localhost.localdomain")
    case .resolved: resolvConf.servers != Self.resolvedStub || mayKnow(.ownNames, name) || mayKnow(.multicast, name)
    }
  }

  /// False for unusual characters, and for what `getaddrinfo` may read as a number: `127.1`, `0x7f000001`.
  private static func isOrdinary(_ name: String) -> Bool {
    var (startsLabel, lastLabelIsNumeric) = (true, false)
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
