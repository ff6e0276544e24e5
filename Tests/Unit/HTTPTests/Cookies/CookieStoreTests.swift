import Testing

@testable import HTTP

@Suite("Which cookies a request sends")
struct CookieStoreTests {
  @Test("a host-only cookie is sent to its host on any port, and to no other host")
  func host() {
    var visitor = Visitor()
    #expect(visitor.sends(to: "http://shop.example/") == nil)
    visitor.meets("id=42", at: "http://shop.example/")
    #expect(visitor.sends(to: "http://shop.example") == "id=42")
    #expect(visitor.sends(to: "http://shop.example:8080?a/b") == "id=42")
    #expect(visitor.sends(to: "https://shop.example/a") == "id=42")
    for other in ["www.shop.example", "example", "workshop.example", "shop.example.org"] {
      #expect(visitor.sends(to: "http://\(other)/") == nil)
    }
  }

  @Test("cookies are ordered by longest path, then by creation time, which an update preserves")
  func order() {
    var visitor = Visitor()
    visitor.meets("a=1; Path=/", "b=2; Path=/shop/cart", "c=3; Path=/", "d=4; Path=/shop", at: "http://a.example/")
    visitor.meets("a=5; Path=/", "e=6; Path=/; Domain=a.example", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/shop/cart") == "b=2; d=4; a=5; c=3; e=6")
    #expect(visitor.sends(to: "http://a.example/") == "a=5; c=3; e=6")
  }

  @Test("domain cookies and host-only cookies are merged into one ordered list")
  func domains() {
    var visitor = Visitor()
    visitor.meets("a=1; Domain=shop.example", "own=1", at: "http://shop.example/")
    visitor.meets("b=2", "a=3", at: "http://www.shop.example/")
    visitor.meets("c=4; Domain=.SHOP.Example; Path=/x", "d=5; Domain=shop.example", at: "http://www.shop.example/")
    #expect(visitor.sends(to: "http://www.shop.example/x") == "c=4; a=1; b=2; a=3; d=5")
    #expect(visitor.sends(to: "http://shop.example/") == "a=1; own=1; d=5")
    #expect(visitor.sends(to: "http://cdn.eu.shop.example/") == "a=1; d=5")
  }

  @Test(
    "a cookie's path matches itself and the paths below it",
    arguments: [
      ("/docs", "/docs", true), ("/docs", "/docs/", true), ("/docs", "/docs/web", true), ("/docs", "/docs?a", true),
      ("/docs", "/docsets", false), ("/docs", "/", false), ("/docs", "/en/docs", false), ("/docs", "/Docs", false),
      ("/docs/", "/docs/web", true), ("/docs/", "/docs", false), ("/", "/docs", true), ("/", "", true),
      ("/a/b", "/a/b#c", true),
    ])
  func paths(path: String, target: String, isSent: Bool) {
    var visitor = Visitor()
    visitor.meets("a=1; Path=\(path)", at: "http://a.example/elsewhere")
    #expect((visitor.sends(to: "http://a.example" + target) != nil) == isSent)
  }

  @Test(
    "without a valid Path attribute, a cookie's path is the directory of the request path",
    arguments: [
      ("", "/"), ("/", "/"), ("/login", "/"), ("/a/login", "/a"), ("/a/b/?next=/c/d/", "/a/b"), ("?a=/b/c", "/"),
    ])
  func defaultPath(target: String, path: String) {
    for attribute in ["", "; Path", "; Path=", "; Path=shop", "; Path=/x; Path="] {
      var visitor = Visitor()
      visitor.meets("a=1" + attribute, at: "http://a.example" + target)
      #expect(visitor.store.cookies(at: visitor.now).map(\.path) == [Array(path.utf8)])
    }
  }

  @Test("a cookie is replaced or deleted only by one with the same name, domain and path")
  func identity() {
    var visitor = Visitor()
    visitor.meets("a=1", "a=2", "A=3", "a=4; Path=/x", "a=5; Domain=a.example", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/x") == "a=4; a=2; A=3; a=5")
    visitor.meets("a=; Max-Age=0", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/x") == "a=4; A=3; a=5")
    visitor.meets("a=gone; Domain=.a.example; Expires=Thu, 01 Jan 1970 00:00:00 GMT", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/") == "A=3")
    visitor.meets("A=; Max-Age=-1", "never=was; Max-Age=0", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/x") == "a=4" && visitor.store.count == 1)
  }

  @Test("a cookie expires on time, and Max-Age takes precedence over Expires")
  func expiry() {
    var visitor = Visitor()
    visitor.meets(
      "short=1; Max-Age=10", "session=1", "date=1; Expires=Thu, 01 Jan 2026 00:00:20 GMT",
      "both=1; Max-Age=30; Expires=Thu, 01 Jan 1970 00:00:00 GMT",
      "ever=1; Max-Age=\(String(repeating: "9", count: 400))",
      at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/") == "short=1; session=1; date=1; both=1; ever=1")
    visitor.wait(seconds: 10)
    #expect(visitor.sends(to: "http://a.example/") == "session=1; date=1; both=1; ever=1")
    visitor.wait(seconds: 10)
    #expect(visitor.sends(to: "http://a.example/") == "session=1; both=1; ever=1")
    visitor.meets("date=2", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/") == "session=1; both=1; ever=1; date=2")
    visitor.meets("date=; Max-Age=0", at: "http://a.example/")
    visitor.wait(seconds: 1_000_000_000)
    #expect(visitor.sends(to: "http://a.example/") == "session=1; ever=1")
  }

  @Test(
    "an invalid Max-Age or Expires attribute is ignored",
    arguments: [
      "Max-Age=", "Max-Age=+5", "Max-Age=5s", "Max-Age=1_000", "Max-Age=-", "Max-Age=\"0\"", "Expires=0", "Expires=-1",
      "Expires=never", "Expires=", "Expires",
    ])
  func unreadableExpiry(attribute: String) {
    var visitor = Visitor()
    visitor.meets("a=1; \(attribute)", at: "http://a.example/")
    #expect(visitor.store.cookies(at: visitor.now).map(\.expiresAt) == [nil])
  }

  @Test("a Secure cookie is neither sent nor set without TLS, except on loopback hosts")
  func secure() {
    var visitor = Visitor()
    visitor.meets("id=1; Secure", at: "https://a.example/")
    visitor.meets("forged=1; Secure", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/") == nil)
    #expect(visitor.sends(to: "https://a.example/") == "id=1")
    for host in ["localhost:3000", "app.localhost", "127.0.0.1:8080", "127.9.9.9", "[::1]:80"] {
      visitor.meets("__Host-id=1; Path=/; SameSite=None; Secure", at: "http://\(host)/")
      #expect(visitor.sends(to: "http://\(host)/") == "__Host-id=1")
    }
    for host in ["127.example", "127.example.", "localhost.example"] {
      visitor.meets("id=1; Secure", at: "http://\(host)/")
      #expect(visitor.sends(to: "https://\(host)/") == nil)
    }
  }

  @Test("a response without TLS cannot overwrite or shadow a Secure cookie")
  func forgery() {
    var visitor = Visitor()
    visitor.meets("id=1; Secure; Path=/login; Domain=a.example", at: "https://www.a.example/")
    for forged in ["id=2; Path=/login; Domain=a.example", "id=2; Path=/login/x", "id=2; Path=/login", "id=; Max-Age=0"]
    {
      visitor.meets(forged, at: "http://a.example/login/x")
      visitor.meets(forged, at: "http://www.a.example/login/x")
    }
    #expect(visitor.sends(to: "https://www.a.example/login/x") == "id=1")
    visitor.meets("id=3; Path=/", "other=4; Path=/login", at: "http://www.a.example/")
    #expect(visitor.sends(to: "https://www.a.example/login/x") == "id=1; other=4; id=3")
    visitor.meets("short=1; Secure; Max-Age=5", at: "https://a.example/")
    visitor.wait(seconds: 5)
    visitor.meets("short=2", at: "http://a.example/")
    #expect(visitor.sends(to: "http://a.example/") == "short=2")
  }

  @Test(
    "a cookie with a __Secure- or __Host- prefix is stored only if it meets the prefix's requirements",
    arguments: [
      ("__Secure-a=1; Secure", true), ("__Secure-a=1", false), ("__secure-a=1", false), ("__Host-a=1; Secure", true),
      ("__Host-a=1; Secure; Path=/", true), ("__Host-a=1; Path=/", false), ("__HOST-a=1; Secure; Path=/x", false),
      ("__Host-a=1; Secure; Domain=a.example", false), ("__Hosted=1", true), ("=__Host-a=1; Secure", false),
      ("__Secure-a", false),
    ])
  func prefixes(field: String, isKept: Bool) {
    var visitor = Visitor()
    visitor.meets(field, at: "https://a.example/")
    #expect((visitor.sends(to: "https://a.example/") != nil) == isKept)
  }

  @Test(
    "a cookie's value is sent back verbatim, apart from surrounding whitespace",
    arguments: [
      ("a=\"x, y\"; Path=/", "a=\"x, y\""), ("a=b=c==", "a=b=c=="), ("  a  =  b c  ;HttpOnly", "a=b c"),
      ("a=", "a="), ("a", "a"), ("=a", "a"), ("a=1;;;", "a=1"), ("a=ü%20{}", "a=ü%20{}"), ("a=1,b=2", "a=1,b=2"),
      ("a=\"b", "a=\"b"), ("a=x\ty", "a=x\ty"), ("Secure; HttpOnly", "Secure"), ("", nil), ("=", nil), (";a=1", nil),
    ])
  func values(field: String, sent: String?) {
    var visitor = Visitor()
    visitor.meets(field, at: "https://a.example/")
    #expect(visitor.sends(to: "https://a.example/") == sent)
  }

  @Test("a cookie value that is not valid UTF-8 is preserved")
  func bytes() {
    let bytes = Array("Set-Cookiea=".utf8) + [0xfc, 0xff]
    let headers = HTTPHeaders(bytes: bytes, fields: [.init(name: 0..<10, value: 10..<14)])
    var visitor = Visitor()
    visitor.store.storeCookies(
      headers, from: Visitor.place("http://a.example/"), at: visitor.now, suffixes: visitor.suffixes)
    #expect(visitor.store.field(for: Visitor.place("http://a.example/"), at: visitor.now) == [0x61, 0x3d, 0xfc, 0xff])
  }
}
