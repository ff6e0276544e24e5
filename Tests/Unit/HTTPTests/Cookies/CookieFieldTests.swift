import Testing

@testable import HTTP

@Suite("Merging a request's own cookies with those of its jar")
struct CookieFieldTests {
  private func value(_ headers: HTTPHeaders, jar: String?) -> String? {
    CookieField.value(headers, jar: jar.map { Array($0.utf8) }).map { String(decoding: $0, as: UTF8.self) }
  }

  @Test("cookies are merged into one field, and the request's value wins if both have the same name")
  func merged() {
    #expect(value(["Cookie": "lang=en"], jar: "sid=1; lang=de; theme=dark") == "sid=1; theme=dark; lang=en")
    #expect(
      value(["Accept": "*/*", "cookie": "a=1;b=2", "COOKIE": " c=\"3\" "], jar: "A=0") == "A=0; a=1; b=2; c=\"3\"")
  }

  @Test("if only the request or only the jar has cookies, they are sent unchanged")
  func alone() {
    #expect(value([:], jar: nil) == nil)
    #expect(value(["Accept": "*/*"], jar: "a=1; a=2") == "a=1; a=2")
    #expect(value(["Cookie": "a=1; a=2"], jar: nil) == "a=1; a=2")
    #expect(value(["Cookie": ""], jar: "a=1") == "a=1")
    #expect(value(["Cookie": " ; "], jar: nil) == nil)
  }

  @Test("a cookie that a redirect response sets is removed from the request's own Cookie field")
  func redirected() {
    var headers: HTTPHeaders = ["Accept": "*/*", "Cookie": "consent=0; lang=en", "X-Last": "1"]
    CookieField.removeOverriddenCookies(&headers, setBy: ["Location": "/", "Set-Cookie": "other=1; consent=2"])
    #expect(headers.values("cookie") == ["consent=0; lang=en"])
    CookieField.removeOverriddenCookies(&headers, setBy: ["Location": "/", "set-cookie": "consent=1; Path=/"])
    #expect(headers == ["Accept": "*/*", "X-Last": "1", "Cookie": "lang=en"])
    CookieField.removeOverriddenCookies(&headers, setBy: ["Set-Cookie": "lang=; Max-Age=0"])
    #expect(headers == ["Accept": "*/*", "X-Last": "1"])
  }
}
