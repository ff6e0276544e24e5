import HTTP
import Testing

@testable import Net

@Suite("The cookie jar")
struct CookieJarTests {
  private func place(_ path: String, host: String = "www.shop.co.uk") -> CookieOrigin {
    CookieOrigin(url: "http://\(host)\(path)", host: host, isTLS: false)
  }

  private func field(_ jar: CookieJar, _ path: String) -> String? {
    jar.cookieHeader(for: place(path)).map { String(decoding: $0, as: UTF8.self) }
  }

  @Test("the jar returns the cookies that successive responses set, by path, until it is cleared")
  func takes() {
    let jar = CookieJar()
    #expect(field(jar, "/") == nil && jar.cookies.isEmpty)
    jar.storeCookies(["Content-Type": "text/html"], from: place("/"))
    jar.storeCookies(["Set-Cookie": "a=1; Path=/"], from: place("/"))
    jar.storeCookies(["set-cookie": "b=2"], from: place("/shop/login"))
    #expect(field(jar, "/shop") == "b=2; a=1" && field(jar, "/") == "a=1" && jar.cookies.count == 2)
    jar.storeCookies(["Set-Cookie": "c=3"], from: place("/"))
    jar.removeAll()
    #expect(field(jar, "/") == nil && jar.cookies.isEmpty)
  }

  @Test(
    "a site can set a cookie for its own domain, but not for a public suffix")
  func suffixes() {
    let jar = CookieJar()
    jar.storeCookies(["Set-Cookie": "a=1; Domain=shop.co.uk"], from: place("/"))
    jar.storeCookies(["Set-Cookie": "b=1; Domain=co.uk"], from: place("/"))
    #expect(jar.cookies.map { String(decoding: $0.domain, as: UTF8.self) } == ["shop.co.uk"])
  }
}
