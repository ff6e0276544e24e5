import Testing

@testable import HTTP

@Suite("A request's own cookies beside those of its jar")
struct CookieFieldTests {
  private func value(_ headers: HTTPHeaders, jar: String?) -> String? {
    CookieField.value(headers, jar: jar.map { Array($0.utf8) }).map { String(decoding: $0, as: UTF8.self) }
  }

  @Test("all go out in one field, and the request's own value counts where both have the name")
  func merged() {
    #expect(value(["Cookie": "lang=en"], jar: "sid=1; lang=de; theme=dark") == "sid=1; theme=dark; lang=en")
    #expect(
      value(["Accept": "*/*", "cookie": "a=1;b=2", "COOKIE": " c=\"3\" "], jar: "A=0") == "A=0; a=1; b=2; c=\"3\"")
  }

  @Test("one of them alone goes out as it is")
  func alone() {
    #expect(value([:], jar: nil) == nil)
    #expect(value(["Accept": "*/*"], jar: "a=1; a=2") == "a=1; a=2")
    #expect(value(["Cookie": "a=1; a=2"], jar: nil) == "a=1; a=2")
    #expect(value(["Cookie": ""], jar: "a=1") == "a=1")
    #expect(value(["Cookie": " ; "], jar: nil) == nil)
  }

  @Test("behind a redirect, what its answer has set counts instead of the request's own")
  func redirected() {
    var headers: HTTPHeaders = ["Accept": "*/*", "Cookie": "consent=0; lang=en", "X-Last": "1"]
    CookieField.yield(&headers, to: ["Location": "/", "Set-Cookie": "other=1; consent=2"])
    #expect(headers.values("cookie") == ["consent=0; lang=en"])
    CookieField.yield(&headers, to: ["Location": "/", "set-cookie": "consent=1; Path=/"])
    #expect(headers == ["Accept": "*/*", "X-Last": "1", "Cookie": "lang=en"])
    CookieField.yield(&headers, to: ["Set-Cookie": "lang=; Max-Age=0"])
    #expect(headers == ["Accept": "*/*", "X-Last": "1"])
  }
}
