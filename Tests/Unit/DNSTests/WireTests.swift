import Testing

@testable import DNS

@Suite("DNS messages") struct WireTests {
  private let question = Question(name: DomainName("A.bc")!, family: .ipv4)
  private var packet: Packet { Packet(query: question.query(id: 0x102)) }

  @Test("a query has the layout of RFC 1035")
  func query() { #expect(packet.query == [1, 2, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 97, 2, 98, 99, 0, 0, 1, 0, 1]) }

  @Test("labels have 1 to 63 characters, and names at most 253")
  func names() {
    let label = String(repeating: "a", count: 63)
    let longest = "\(label).\(label).\(label).\(label.dropFirst(2))"
    #expect(DomainName(longest) != nil && DomainName(longest + ".") == DomainName(longest))
    for bad in ["", ".", "a..b", ".a", label + "a", longest + "a"] { #expect(DomainName(bad) == nil) }
  }

  @Test("CNAME chains are followed in any order and case, with the lowest TTL; unrelated records are ignored")
  func aliases() {
    let bytes = packet.response([
      Packet.record(1, [6, 6, 6, 6], owner: Packet.name("other")),
      Packet.record(1, Packet.ipv4, owner: Packet.name("END")),
      Packet.record(5, Packet.name("end"), owner: Packet.name("cdn"), ttl: 7), Packet.record(5, Packet.name("cdn")),
    ])
    #expect(Response(bytes, to: question) == .final(Resolution(.success([Packet.ipv4]), ttl: .seconds(7))))
  }

  @Test("a response to another question, and an echo of the query, are ignored")
  func mismatch() {
    #expect(Response(packet.query, to: question) == nil)
    #expect(Response(packet.found, to: Question(name: question.name, family: .ipv6)) == nil)
    #expect(Response(packet.noSuchName, to: Question(name: DomainName("a.bd")!, family: .ipv4)) == nil)
  }

  @Test("the SOA record sets the negative TTL")
  func negativeTTL() {
    let bytes = packet.response(authority: [Packet.record(6, [UInt8](repeating: 0, count: 21) + [9])], flags: 0x8183)
    #expect(Response(bytes, to: question) == .final(Resolution(.failure(.noSuchName), ttl: .seconds(9))))
  }

  @Test("compression loops, short records, referrals and header-only REFUSED responses count as server errors")
  func rejections() {
    let loop = packet.response([Packet.record(1, Packet.ipv4, owner: [0xc0, UInt8(packet.query.count)])])
    #expect(Response(loop, to: question) == .rejected(.malformed))
    #expect(Response(packet.found.dropLast(), to: question) == .rejected(.malformed))
    #expect(Response(packet.response(flags: 0x8100), to: question) == .rejected(.serverFailure))
    #expect(Response([1, 2, 0x81, 5, 0, 0, 0, 0, 0, 0, 0, 0], to: question) == .rejected(.refused))
  }
}
