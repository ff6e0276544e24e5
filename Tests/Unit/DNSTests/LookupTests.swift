import Clockwork
import Testing

@testable import DNS

@Suite("One lookup") struct LookupTests {
  private let found = Result<[IPBytes], LookupFailure>.success([Packet.ipv4])

  @Test("callers share a query, one may cancel, and the result is cached for its TTL")
  func sharing() {
    let world = World { ($0.packet.found, 50) }
    let first = world.lookUp("a.test")
    _ = world.lookUp("A.test", group: 1)
    world.handle(.cancel(first))
    world.run(for: 150_050)
    let cached = world.lookUp("a.test")
    #expect(world.results[cached]?.resolution == Resolution(found, ttl: .seconds(50)))
    #expect(world.results[first] == nil && world.successes == 2 && world.sent.count == 1)
    world.run(for: 50_000)
    #expect(world.resolve("a.test") == found && world.sent.count == 2)
  }

  @Test("failures are cached briefly", arguments: [LookupFailure.noSuchName, .serverFailure, .refused, .timeout])
  func failures(_ failure: LookupFailure) {
    let world = World {
      switch failure {
      case .noSuchName: ($0.packet.noSuchName, 5)
      case .serverFailure: ($0.packet.serverFailure, 5)
      case .refused: ($0.packet.refused, 5)
      default: nil
      }
    }
    #expect(world.resolve("a.test") == .failure(failure))
    #expect(failure == .timeout ? world.now == 10_000 : world.now < 500)
    let count = world.sent.count
    #expect(world.resolve("a.test") == .failure(failure) && world.sent.count == count)
    world.run(for: 5000)
    #expect(world.resolve("a.test") == .failure(failure) && world.sent.count == 2 * count)
  }

  @Test("a failure caused by file descriptor exhaustion is not cached")
  func exhausted() {
    let world = World { ($0.packet.found, 5) }
    world.lookUp("a.test")
    world.handle(.undeliverable(id: world.openIDs.first!, .exhausted("")))
    #expect(world.results.count == 1 && world.resolve("a.test") == found)
  }

  @Test("the cache evicts old entries")
  func eviction() {
    var cache = ResolutionCache()
    for number in 0...DNSLimits.maxCacheEntries { cache.insert(Resolution(.timeout), for: "\(number)", at: .zero) }
    #expect(cache.resolution(of: "0", at: .zero) == nil && cache.resolution(of: "10000", at: .zero) != nil)
  }

  @Test("a slow response to the first transmission is accepted")
  func slow() { #expect(World { ($0.packet.found, 9500) }.resolve("a.test") == found) }

  @Test("a search continues after SERVFAIL and NODATA, and ends at the first name with any address")
  func search() {
    let world = World(.init("search a b c\noptions ndots:0", preference: .ipv6First)) {
      let packet = $0.packet
      if packet.host == "www" { return (packet.serverFailure, 5) }
      return (packet.host == "www.a" || packet.type == 28 ? packet.noData : packet.found, 5)
    }
    #expect(world.resolve("www") == found && world.sent.last?.packet.host == "www.b")
  }

  @Test(
    "both families are returned, and a server that drops AAAA queries costs no timeout",
    arguments: ["", "options single-request"])
  func families(_ options: String) {
    let world = World(.init(options, preference: .ipv6First)) {
      $0.packet.type == 28 && $0.packet.host == "b.test" ? nil : ($0.packet.found, 5)
    }
    #expect(world.resolve("a.test") == .success([Packet.ipv6, Packet.ipv4]))
    #expect(world.resolve("b.test") == found && world.now < 2000)
    let withoutA = World { ($0.packet.type == 1 ? $0.packet.noData : $0.packet.found, 5) }
    #expect(withoutA.resolve("a.test") == .success([Packet.ipv6]))
  }

  @Test("a dead first server costs one timeout, and is tried again later")
  func failover() {
    let world = World(.init("nameserver 10.0.0.1\nnameserver 10.0.0.2")) { $0.server == 1 ? nil : ($0.packet.found, 5) }
    #expect(world.resolve("a.test") == found && world.resolve("b.test") == found && world.now == 5010)
    world.run(for: 30_000)
    world.lookUp("c.test")
    #expect(world.sent.last?.server == 1)
  }

  @Test("queries in flight switch to the new name server when resolv.conf changes")
  func reconfigure() {
    let world = World { $0.server == 9 ? ($0.packet.found, 5) : nil }
    for number in 0..<100 { world.lookUp("h\(number).test") }
    world.handle(.configure(.init("nameserver 10.0.0.9")))
    world.settle()
    #expect(world.successes == 100)
  }

  @Test("a name that gets NXDOMAIN falls back to getaddrinfo if another NSS module follows dns")
  func fallback() {
    let world = World(.init(sources: "dns ldap")) { ($0.packet.noSuchName, 5) }
    #expect(world.resolve("a.test") == nil && world.systemHosts == ["a.test"])
    world.handle(.systemResponded(host: "a.test", Resolution(found, ttl: .seconds(1))))
    #expect(world.successes == 1)
  }
}
