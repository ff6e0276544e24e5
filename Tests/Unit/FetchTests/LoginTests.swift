import Fetch
import HTTP
import JSON
import Messages
import Testing

private func request(cookies: String, method: String = "GET") throws -> FetchRequest {
  let arguments = JSONValue.object {
    $0.member("url", "http://h/orders")
    $0.member("method", method)
    $0.member("cookies", cookies)
  }
  return try FetchCompiler(urls: URLRules(target: { URLTarget(url: $0, host: "h:80") }, proxy: { $0 })).plan(arguments)
    .request
}

@Suite struct LoginCookiesTests {
  @Test func readsACurlCookieFile() throws {
    let file =
      "# Netscape\r\n\r\n#HttpOnly_.Shop.test\tTRUE\t/a\tTRUE\t1\tid\tx\ty\r\nh\tFALSE\t/\tFALSE\t0\te\t\n"
    let login = try #require(try request(cookies: file).login)
    #expect(
      login.text == "#HttpOnly_.shop.test\tTRUE\t/a\tTRUE\t0\tid\tx\ty\nh\tFALSE\t/\tFALSE\t0\te\t\n")
    #expect(try request(cookies: login.text).login?.cookies == login.cookies)
  }

  @Test(arguments: ["id=s3cret", "h\tFALSE\tpath\tFALSE\t0\tid\ts3cret", "h\tFALSE\t/\tFALSE\t0\t__Host-id\ts3cret"])
  func anErrorQuotesNoValue(_ line: String) {
    let error = #expect(throws: ArgumentError.self) { try request(cookies: "# comment\n" + line) }
    #expect(error?.message.contains("line 2") == true && error?.message.contains("s3cret") == false)
  }

  @Test(arguments: [
    ("sessionid", "abc123", true), ("_shop_session", "opensesame", true), ("x", "9f8e7d6c5b4a39281706", true),
    ("org", "0b0e7c1a-52f4-4f0e-9d8e-3f1f1c2b7a11", true), ("lang", "en-US", false), ("auth", "true", false),
    ("wikiUserName", "Administrator", false), ("cookie_consent", "accepted", false),
    ("last", "/internationalization", false),
  ])
  func onlyTokensAreMasked(_ name: String, _ value: String, _ isToken: Bool) throws {
    #expect(try request(cookies: "h\tFALSE\t/\tFALSE\t0\t\(name)\t\(value)").login?.tokens.isEmpty == !isToken)
  }
}

@Suite struct LoginTrailTests {
  /// - Parameter steps: comma-separated requests. Each is `METHOD PATH`, optionally followed by `>PATH` (the redirect
  ///   target), `form` (the page has a password field) and `cookie` (the response changed a cookie).
  private func trail(_ steps: String) throws -> LoginTrail {
    var trail = LoginTrail()
    for words in steps.split(separator: ",").map({ $0.split(separator: " ") }) {
      let end = words.first { $0.hasPrefix(">") }?.dropFirst()
      trail.add(
        LoginTrail.Step(
          method: String(words[0]), url: try #require(ParsedURL("http://h" + words[1])),
          finalURL: try #require(ParsedURL("http://h" + (end ?? words[1]))), wasRedirected: end != nil,
          hasPasswordField: words.contains("form"), changedCookies: words.contains("cookie")))
    }
    return trail
  }

  @Test(arguments: [
    "GET /login form cookie, POST /login form", "GET /anmelden form, POST /sitzung >/anmelden form cookie",
    "POST /login >/login?error=1", "POST /login >/?failed=1 form", "GET /login form, POST /login form, GET /",
    "GET /login form, POST /check cookie, GET /orders >/login?next=/orders form",
  ])
  func rejections(_ steps: String) throws {
    guard case .rejected(let failure) = try trail(steps).verdict else { throw CancellationError() }
    #expect(failure.checks == CheckSet(of: [.loginForm]))
  }

  @Test(arguments: [
    "GET /login form, POST /login >/ cookie", "POST /api/login cookie",
    "GET / form, POST / >/ cookie", "GET /login form, POST /login >/login/success cookie",
    "GET /login form, POST /login >/settings form cookie", "POST /login >/login cookie",
    "POST /login form, POST /login >/ cookie",
  ])
  func successes(_ steps: String) throws { #expect(try trail(steps).verdict == .accepted) }

  @Test(arguments: ["POST /login", "POST /login >/home"])
  func aResponseWithoutACookieOnlyWarns(_ step: String) throws {
    guard case .doubtful(let doubt) = try trail("GET /login form cookie, " + step).verdict else {
      throw CancellationError()
    }
    #expect(doubt.hasPrefix("POST http://h/login set no cookie"))
  }

  @Test(arguments: [
    ("POST /login >/home", "/home"), ("POST /login cookie, GET /me", "/me"), ("POST /session cookie", nil),
    ("GET /login?user=ann cookie", nil), ("POST /login >/?token=abc", nil), ("POST /login >/settings form", nil),
  ])
  func theLandingPageIsSafeToRequestAgain(_ steps: String, _ path: String?) throws {
    #expect(try trail(steps).landing?.path == path)
  }
}

@Suite struct LoginDenialTests {
  private func denial(_ method: String, to end: String, redirects: Int = 1) throws -> LoginDenial? {
    let request = try request(cookies: "# Form: http://h/anmelden\n", method: method)
    return LoginDenial(request, status: 200, finalURL: end, redirects: redirects, location: nil)
  }

  @Test(arguments: [
    ("http://h/login", LoginDenial.Kind.conventional), ("http://sso/?next=/orders", .conventional),
    ("http://h/anmelden", .suspicious), ("http://h/", .suspicious), ("http://other/login", nil),
    ("http://h/orders/", nil),
  ])
  func redirects(_ end: String, _ kind: LoginDenial.Kind?) throws {
    #expect(try denial("GET", to: end)?.kind == kind)
  }

  @Test func aWriteIsRepeatedOnlyIfItWasItselfRefused() throws {
    #expect(try denial("POST", to: "http://h/login?next=/orders")?.hadNoEffect == true)
    #expect(try denial("POST", to: "http://h/login?next=/orders", redirects: 2)?.hadNoEffect == false)
    #expect(try denial("POST", to: "http://h/login")?.hadNoEffect == false)
  }
}
