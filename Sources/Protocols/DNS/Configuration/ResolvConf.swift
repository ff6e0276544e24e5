/// The IP address and port of a DNS server.
package struct NameServer: Hashable, Sendable {
  package let address: IPBytes
  package let port: UInt16

  package init(address: IPBytes, port: UInt16 = 53) {
    self.address = address
    self.port = port
  }
}

/// The settings of resolv.conf(5), with glibc's defaults and limits.
package struct ResolvConf: Equatable, Sendable {
  /// The name servers, in order. The list is never empty.
  private(set) var servers = [NameServer(address: [127, 0, 0, 1])]
  private(set) var timeout = Duration.seconds(5)
  private(set) var attempts = 2
  /// Whether queries are spread over the servers in round-robin order (`options rotate`).
  private(set) var rotates = false
  /// Whether the AAAA query is sent only after the A query has completed (`options single-request`).
  private(set) var isSequential = false
  /// Whether AAAA queries are disabled (`options no-aaaa`).
  private(set) var skipsIPv6 = false
  /// Whether the file uses a feature that only the C library supports, such as `options use-vc`.
  private(set) var needsSystemResolver = false
  /// The search list: the domains that `candidates` appends to a host name.
  private var searchDomains: [String] = []
  private var ndots = 1
  /// Whether a name without a dot is tried only with the search domains appended (`options no-tld-query`).
  private var skipsSingleLabels = false

  package init(servers: [NameServer]) {
    if !servers.isEmpty { self.servers = Array(servers.prefix(DNSLimits.maxNameServers)) }
  }

  /// Parses the contents of resolv.conf.
  ///
  /// - Parameters:
  ///   - hostName: this machine's host name. The part after its first dot is the default search domain.
  ///   - address: a function that parses an IP address literal, and returns nil for an invalid one.
  package init(_ text: String, hostName: String, address: (String) -> IPBytes?) {
    searchDomains = hostName.split(separator: ".", maxSplits: 1).dropFirst().map(String.init)
    var listed: [NameServer] = []
    for words in ConfigurationLines.words(in: text) where words.count > 1 {
      switch words[0] {
      case "nameserver" where listed.count < DNSLimits.maxNameServers:
        // `address` does not parse an address with a zone, such as fe80::1%eth0. Only the C library can query such a
        // server.
        if let address = address(words[1]) {
          listed.append(NameServer(address: address))
        } else {
          needsSystemResolver = true
        }
      case "domain": searchDomains = [words[1]]
      case "search": searchDomains = Array(words.dropFirst().prefix(DNSLimits.maxSearchDomains))
      case "options": for option in words.dropFirst() { apply(option) }
      default: break
      }
    }
    if !listed.isEmpty { servers = listed }
  }

  private mutating func apply(_ option: String) {
    let parts = option.split(separator: ":", maxSplits: 1)
    switch (parts.first ?? "", parts.last.flatMap { Int($0) }) {
    case ("ndots", let value?): ndots = min(max(value, 0), 15)
    case ("timeout", let value?): timeout = .seconds(min(max(value, 1), 30))
    case ("attempts", let value?): attempts = min(max(value, 1), 5)
    case ("rotate", _): rotates = true
    case ("single-request", _), ("single-request-reopen", _): isSequential = true
    case ("no-aaaa", _): skipsIPv6 = true
    case ("no-tld-query", _): skipsSingleLabels = true
    case ("use-vc", _): needsSystemResolver = true
    default: break
    }
  }

  /// Returns the fully qualified names to try for `host`, in order, or an empty array if `host` is not a valid name.
  func candidates(for host: String) -> [DomainName] {
    guard let nameAsGiven = DomainName(host) else { return [] }
    guard !searchDomains.isEmpty, host.utf8.last != UInt8(ascii: ".") else { return [nameAsGiven] }
    let dots = host.utf8.count { $0 == UInt8(ascii: ".") }
    var names = dots >= ndots ? [nameAsGiven] : []
    for domain in searchDomains {
      let name = DomainName(domain.utf8.first == UInt8(ascii: ".") ? host + domain : host + "." + domain)
      if let name, !names.contains(name) { names.append(name) }
    }
    if !names.contains(nameAsGiven), dots > 0 || !skipsSingleLabels { names.append(nameAsGiven) }
    return names
  }
}
