import Testing

@testable import HTTP

@Suite("The cookie Domain attribute")
struct CookieDomainTests {
  @Test(
    "Domain may be the host or a parent domain, but not a public suffix",
    arguments: [
      ("www.shop.com", "shop.com", true), ("www.shop.com", "www.shop.com", true),
      ("a.b.shop.co.uk", "shop.co.uk", true),
      ("www.shop.com", ".shop.com", true), ("www.shop.com", "SHOP.com", true), ("ann.github.io", "ann.github.io", true),
      ("www.ck", "www.ck", true), ("a.www.ck", "www.ck", true), ("a.shop.co.ck", "shop.co.ck", true),
      ("db.corp.internal", "corp.internal", true),
      ("shop.com", "com", false), ("shop.co.uk", "co.uk", false), ("shop.co.uk", "uk", false),
      ("ann.github.io", "github.io", false), ("shop.co.ck", "co.ck", false),
      ("a.shop.xn--55qx5d.cn", "xn--55qx5d.cn", false),
      ("shop.com", "www.shop.com", false), ("shop.com", "op.com", false), ("shop.com", "other.com", false),
      ("shop.com", "shop.com.", false), ("shop.co.uk.", "co.uk.", false), ("shop.com", "..shop.com", false),
      ("shop.com", "shop.com:80", false), ("app.localhost", "localhost", false), ("10.0.0.7", "0.0.7", false),
    ])
  func allowed(host: String, domain: String, isKept: Bool) {
    var visitor = Visitor()
    visitor.meets("a=1; Domain=\(domain)", at: "http://\(host)/")
    #expect((visitor.sends(to: "http://\(host)/") != nil) == isKept)
    #expect((visitor.sends(to: "http://below.\(host)/") != nil) == isKept)
  }

  @Test(
    "an IP address or public suffix that names itself as Domain gets a host-only cookie",
    arguments: ["localhost", "intranet", "127.0.0.1", "github.io", "co.uk", "[::1]"])
  func alone(host: String) {
    var visitor = Visitor()
    visitor.meets("a=1; Domain=\(host)", at: "http://\(host):8080/")
    #expect(visitor.sends(to: "http://\(host)/") == "a=1")
    #expect(visitor.sends(to: "http://ann.\(host)/") == nil)
  }

  @Test("the last Domain attribute wins, and an empty one makes the cookie host-only")
  func last() {
    var visitor = Visitor()
    visitor.meets("a=1; Domain=other.com; Domain=shop.com", "b=2; Domain=shop.com; Domain=", at: "http://www.shop.com/")
    #expect(visitor.sends(to: "http://www.shop.com/") == "a=1; b=2")
    #expect(visitor.sends(to: "http://shop.com/") == "a=1")
  }

  @Test("without a public suffix list, top-level domains and suffixes such as co.uk are rejected")
  func withoutList() {
    let suffixes = PublicSuffixes.fallback
    func allows(_ domain: String, for host: String) -> Bool {
      suffixes.allowsCookies(domainFrom: host.utf8.count - domain.utf8.count, of: host.utf8.span)
    }
    #expect(allows("shop.com", for: "www.shop.com") && allows("shop.co.uk", for: "www.shop.co.uk"))
    #expect(allows("gmx.de", for: "www.gmx.de") && allows("org.example", for: "www.org.example"))
    for suffix in ["com", "uk", "co.uk", "com.br", "ac.at"] { #expect(!allows(suffix, for: "shop.\(suffix)")) }
  }

  @Test("a public suffix list without any rule is rejected")
  func emptyList() {
    #expect(PublicSuffixes(list: []) == nil && PublicSuffixes(list: Array("// nothing\n\n".utf8)) == nil)
  }

  @Test(
    "internationalized labels of the public suffix list are encoded as Punycode",
    arguments: [
      ("公司", "55qx5d"), ("bücher", "bcher-kva"), ("рф", "p1ai"), ("個人", "gmqw5a"), ("aéroport", "aroport-bya"),
    ])
  func punycode(label: String, code: String) {
    #expect(Punycode.encode(Array(label.utf8)[...]) == Array(code.utf8))
  }
}
