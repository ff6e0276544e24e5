import Testing

@testable import HTTP

@Suite("WHATWG URL parsing")
struct ParsedURLTests {
  private static let base = ParsedURL("https://ann:pw@shop.example:8443/a/b/page.html?q=1#top")
  private static let root = "https://ann:pw@shop.example:8443"

  @Test("a parsed URL exposes its components and its origin")
  func parts() throws {
    let url = try #require(Self.base)
    #expect(url.scheme == "https" && url.isHTTP && url.host == "shop.example" && url.port == 8443)
    #expect(url.origin == "https://shop.example:8443" && url.hasCredentials)
    #expect(url.path == "/a/b/page.html" && url.query == "q=1" && url.fragment == "top")
    let bare = url.withoutFragment.withoutCredentials
    #expect(bare.text == "https://shop.example:8443/a/b/page.html?q=1" && !bare.hasCredentials)
    #expect(bare.host == url.host && bare.pathAndQuery == url.pathAndQuery && bare.fragment == nil)
    #expect(bare.hasSameOrigin(as: url) && bare != url && Set([bare, ParsedURL(bare.text)]).count == 1)

    let plain = try #require(ParsedURL("http://shop.example:80"))
    #expect(plain.port == nil && plain.effectivePort == 80 && plain.path == "/" && plain.query == nil)
    #expect(!plain.hasSameOrigin(as: url) && ParsedURL("http://h/?")?.query == "")
    let mail = try #require(ParsedURL("MAILTO:ann@shop.example?subject=a b", base: url))
    #expect(mail.text == "mailto:ann@shop.example?subject=a%20b" && !mail.isHTTP && mail.host.isEmpty)
    #expect(mail.origin == "null" && !mail.hasSameOrigin(as: mail))
    #expect(ParsedURL("page", base: mail) == nil && ParsedURL("#x", base: mail)?.fragment == "x")
  }

  @Test("relative links resolve against their base")
  func relative() {
    let links: [String: String] = [
      "": "/a/b/page.html?q=1", "#x": "/a/b/page.html?q=1#x", "?": "/a/b/page.html?", "c#d?e": "/a/b/c#d?e",
      "../c": "/a/c", "../../../../c": "/c", "./": "/a/b/", "..": "/a/", "%2E%2e/c/%2e": "/a/c/", "...": "/a/b/...",
      "\\c\\d?\\": "/c/d?\\", "https:c": "/a/b/c", " \tc\n/d\r\u{1} ": "/a/b/c/d", "/c//../d": "/c/d",
      "ü {x}'?ü {x}'#ü {x}`": "/a/b/%C3%BC%20%7Bx%7D'?%C3%BC%20{x}%27#%C3%BC%20{x}%60", "100%": "/a/b/100%",
    ]
    for (link, rest) in links { #expect(ParsedURL(link, base: Self.base)?.text == Self.root + rest, "\(link)") }
    #expect(ParsedURL([0x63, 0xe9], base: Self.base)?.path == "/a/b/c%E9")
    #expect(ParsedURL("/\\cdn.example:443", base: Self.base)?.text == "https://cdn.example/")
    #expect(ParsedURL("http:cdn.example", base: Self.base)?.text == "http://cdn.example/")
    #expect(ParsedURL("page.html") == nil)
  }

  @Test("hosts are normalized to their canonical serialization")
  func hosts() {
    let hosts: [String: String] = [
      "SHOP.%65xample.": "shop.example.", "0x7F.1": "127.0.0.1", "017700000001": "127.0.0.1", "10.0.258.": "10.0.1.2",
      "[0:0:A:0:0:0:0:01]": "[0:0:a::1]", "[1:0:0:2:0:0:3:4]": "[1::2:0:0:3:4]",
      "[1:0:2::3:4:5:6]": "[1:0:2:0:3:4:5:6]",
      "[::ffff:10.0.0.1]": "[::ffff:a00:1]", "[::]": "[::]", "BÜcher。example": "xn--bcher-kva.example",
      "ｓｈ\u{ad}ｏｐ": "shop", "straße.example": "xn--strae-oqa.example", "１２７．１": "127.0.0.1",
      "a@b@c\\@d": "c", "3com.example": "3com.example",
    ]
    for (written, host) in hosts { #expect(ParsedURL("http://\(written)/")?.host == host, "\(written)") }
  }

  @Test("an invalid authority is refused")
  func invalid() {
    let authorities = [
      "", "ann@", ":80", "h:65536", "h:8o", "h:-1", "a b", "a%2Fb", "a／b", "\u{ad}", "a\u{fffd}", "256.1.1.1",
      "1.2.3.4.5",
      "4294967296", "web.1", "09.1", "[::1", "[::1]x", "[1::2::3]", "[1:2:3:4:5:6:7]", "[::1.2.3]", "[::01.2.3.4]",
      "[fe80::1%25eth0]", "bu\u{308}cher", "ﬁn", String(repeating: "ü", count: 600),
    ]
    for authority in authorities { #expect(ParsedURL("http://\(authority)") == nil, "\(authority)") }
  }

  @Test("the fast path agrees with the full parser on every link of up to four pieces")
  func fastPath() throws {
    let pieces = ["", "a", "/", "../", ".", "%2e", "?", "#", ":", "'", "http://h/"]
    let pairs = pieces.flatMap { first in pieces.map { first + $0 } }
    let base = try #require(ParsedURL("http://h/a/b?c/d#e/f"))
    var taken = 0
    for link in Set(pairs.flatMap { first in pairs.map { first + $0 } }) {
      guard let fast = PlainURL.resolve(ArraySlice(link.utf8), base: base) else { continue }
      let full = try URLParser.parseInFull(ArraySlice(link.utf8), base: base, dialect: .standard)
      #expect(fast == full && fast.path == full.path && fast.query == full.query, "\(link)")
      taken += 1
    }
    #expect(taken > 500)
  }

  @Test("the fast path for absolute URLs agrees with the full parser in both dialects")
  func absoluteFastPath() throws {
    let hosts = [
      "a", "a-1.b", "A.b", "a.", "a.1", "a.0x1", "1.2.3.4", "1.2.3.04", "1.2.3.256", "1.2.3", "1.2.3.4.5", "",
    ]
    var taken = 0
    for start in ["http://", "https://", "http:/", "httpx://"].flatMap({ scheme in hosts.map { scheme + $0 } }) {
      for port in ["", ":", ":0", ":80", ":443", ":081", ":65535", ":65536", ":123456", ":1@b"] {
        for rest in ["", "/", "?q", "/a:b?c#d", "/../a", "\\a"] {
          let text = ArraySlice((start + port + rest).utf8)
          guard let fast = PlainURL.parse(text) else { continue }
          for dialect in [URLDialect.standard, .request] {
            let full = try URLParser.parseInFull(text, base: nil, dialect: dialect)
            #expect(fast == full && fast.host == full.host && fast.port == full.port && fast.path == full.path)
          }
          let authority = PlainURL.authority(of: text.span)
          #expect(authority == "\(fast.host):\(fast.effectivePort ?? 0)")
          taken += 1
        }
      }
    }
    #expect(taken == 2 * 3 * 4 * 2)
  }
}
