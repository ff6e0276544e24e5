import Clockwork
import Loop
import Testing

@testable import Net

@Suite("The table of origins")
struct OriginTableTests {
  private func origin(_ number: Int, in table: OriginTable) throws -> Origin {
    try table.origin(of: "http://h\(number).example/")
  }

  private func resolve(_ origin: Origin, to ip: String) {
    origin.addresses.store([SocketAddress(ip: ip, port: 80)!], ttl: .seconds(1), at: .zero)
  }

  @Test("origins in use are kept, however many there are; the table shrinks once they are unused")
  func busy() throws {
    let table = OriginTable()
    let busy = try (0..<10_000).map { number in
      let origin = try origin(number, in: table)
      origin.retain()
      return origin
    }
    for number in 0..<10_000 { #expect(try origin(number, in: table) === busy[number]) }
    for origin in busy { origin.release() }
    for number in 10_000..<20_000 { _ = try origin(number, in: table) }
    #expect(table.count <= ClientLimits.maxCachedOrigins)
  }

  @Test("only the evicted origins that are in libcurl's DNS cache are removed from it")
  func forgotten() throws {
    var names = CurlDNSCache()
    let table = OriginTable { names.evict($0) }
    let known = try origin(0, in: table)
    resolve(known, to: "192.0.2.1")
    #expect(names.takeEntries(for: known) == ["h0.example:80:192.0.2.1"])
    for number in 1..<20_000 { _ = try origin(number, in: table) }
    let last = try origin(19_999, in: table)
    #expect(names.takeEntries(for: last) == ["-h0.example:80"])
  }

  @Test("DNS cache entries that libcurl never received are passed with the next transfer, before newer ones")
  func restored() throws {
    var names = CurlDNSCache()
    let origin = try origin(0, in: OriginTable())
    resolve(origin, to: "192.0.2.1")
    names.restore(names.takeEntries(for: origin))
    resolve(origin, to: "192.0.2.2")
    #expect(names.takeEntries(for: origin) == ["h0.example:80:192.0.2.1", "h0.example:80:192.0.2.2"])
    #expect(names.takeEntries(for: origin).isEmpty)
  }
}
