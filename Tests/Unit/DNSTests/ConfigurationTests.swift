import Testing

@testable import DNS

@Suite("The system's resolver configuration") struct ConfigurationTests {
  private static let fedora = "files myhostname mdns4_minimal [NOTFOUND=return] resolve [!UNAVAIL=return] dns"

  private func dns(_ names: String..., thenSystem: Bool = false) -> ResolverConfiguration.Route {
    .dns(names.map { DomainName($0)! }, fallsBackToSystem: thenSystem)
  }

  @Test(
    "with common nsswitch.conf settings, public names and hosts file entries bypass getaddrinfo",
    arguments: ["files dns", "files mdns4_minimal [NOTFOUND=return] dns myhostname", fedora])
  func fastPath(_ sources: String) {
    let configuration = ResolverConfiguration(
      "nameserver 127.0.0.53\noptions edns0 trust-ad\nsearch .", sources: sources)
    #expect(configuration.route("a.test") == dns("a.test"))
    #expect(configuration.route("listed.test") == .hostsFile([[10, 0, 0, 1], [10, 0, 0, 2]]))
  }

  @Test("names that another NSS module may know go to the C library")
  func system() {
    for host in ["printer.local", "printer.local.", "box", "app.localhost", "127.1", "0x7f000001", "a%b.test"] {
      #expect(ResolverConfiguration("nameserver 127.0.0.53", sources: Self.fedora).route(host) == .system)
    }
    for sources in ["files ldap dns", "files", "files [NOTFOUND=return] dns", Self.fedora] {
      #expect(ResolverConfiguration("nameserver 10.0.0.1", sources: sources).route("a.test") == .system)
    }
    for text in ["options use-vc", "nameserver fe80::1%eth0"] {
      #expect(ResolverConfiguration(text).route("a.test") == .system)
    }
    #expect(ResolverConfiguration(sources: "dns files").route("db") == dns("db", thenSystem: true))
    #expect(NameSources("hosts: files resolve [!UNAVAIL=return] dns") == NameSources(""))
  }

  @Test("search domains follow ndots, and a trailing dot turns them off")
  func search() {
    let pod = ResolverConfiguration("domain old\nsearch svc.local local.\noptions ndots:2")
    #expect(pod.route("a.b") == dns("a.b.svc.local", "a.b.local", "a.b"))
    #expect(pod.route("a.b.c") == dns("a.b.c", "a.b.c.svc.local", "a.b.c.local"))
    #expect(pod.route("a.b.") == dns("a.b"))
    #expect(ResolvConf("", hostName: "box.corp") { _ in nil }.candidates(for: "a").first == DomainName("a.corp"))
  }

  @Test("IPv6 comes first with a global address, unless gai.conf prefers IPv4")
  func families() {
    #expect(AddressPreference(interfaces: [[0xfe, 0x80] + Packet.ipv6[2...]], gaiConf: "") == .ipv4Only)
    #expect(AddressPreference(interfaces: [Packet.ipv6], gaiConf: "#precedence ::ffff:0:0/96 100") == .ipv6First)
    #expect(AddressPreference(interfaces: [Packet.ipv6], gaiConf: "precedence ::ffff:0:0/96 100") == .ipv4First)
  }
}
