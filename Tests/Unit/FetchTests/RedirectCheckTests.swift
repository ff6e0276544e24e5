import Fetch
import JSON
import Messages
import Testing

@Suite struct RedirectCheckTests {
  private static let json = #""method":"POST","json":{}"#
  private static let form = #""method":"POST","form":{"a":1}"#

  private func request(_ path: String, _ members: String) throws -> FetchRequest {
    let compiler = FetchCompiler(urls: URLRules(target: { URLTarget(url: $0, host: "h:80") }, proxy: { $0 }))
    return try compiler.plan(JSONValue.parse(#"{"url":"http://h\#(path)",\#(members)}"#)).request
  }

  private func login(from path: String = "/posts", to target: String, _ members: String = json) throws -> String {
    guard let login = LoginRedirect(try request(path, members), endedAt: "http://h" + target, status: 200) else {
      return "ok"
    }
    return login.failure(needsContent: false) == nil ? "warns" : "fails"
  }

  @Test(arguments: [
    "/login", "/users/sign_in", "/wp-login.php", "/Account/LogOn.aspx", "/login;jsessionid=1", "/login/index.php",
    "/sso?next=/posts", "/login_form?came_from=/posts", "/?ReturnUrl=http%3A%2F%2Fh%2Fposts%3Fa",
  ])
  func loginPages(_ target: String) throws { #expect(try login(to: target) == "fails") }

  @Test(arguments: [
    "/posts/designing-apis", "/posts/cataloging", "/posts/how-to-login", "/posts/login-tips.html", "/sites/login.gov",
    "/logins/7", "/posts/7?title=login", "/thanks?from=/posts", "/thanks?redirected_from=/posts", "/thanks?next=",
    "/posts/7?return_to=/posts", "/designing-apis",
  ])
  func otherPages(_ target: String) throws { #expect(try login(to: target) == "ok") }

  @Test func aPathThatOnlyResemblesALoginPageWarns() throws { #expect(try login(to: "/user-login") == "warns") }

  @Test func aPostWithoutABodyMayReturnToItsOwnURL() throws {
    let redirect = WriteRedirect(
      try request("/a", #""method":"POST""#), status: 301, from: "http://h/a", to: "http://h/a")
    #expect(redirect == .performed)
  }

  @Test func onlyRequestsThatLogInOrOutAreExempt() throws {
    #expect(try login(from: "/api/signOutAll", to: "/login") == "ok")
    #expect(try login(from: "/posts/designing-apis", to: "/login") == "fails")
    #expect(try login(from: "/how-to-login", to: "/login?from=/how-to-login") == "fails")
    #expect(try login(from: "/posts?next=/posts", to: "/posts/7?next=/posts") == "ok")
  }

  @Test(arguments: [
    (#""headers":{"X-Api-Key":"k"}"#, "fails"), (#""query":{"api_key":"k"}"#, "fails"),
    (#""headers":{"From":"a","X-Acme":"b","Proxy-Authorization":"c"}"#, "warns"), (#""query":{"key":"a"}"#, "warns"),
  ])
  func aRefusedReadFailsOnlyWithCredentials(members: String, outcome: String) throws {
    #expect(try login(to: "/login?next=/posts", members) == outcome)
  }

  @Test(arguments: [
    (301, "http://h/a/", "fails", "fails"), (301, "http://www.h/a", "fails", "fails"),
    (302, "https://h/a", "fails", "fails"), (301, "http://h/thanks", "warns", "fails"),
    (302, "http://www.h/a", "ok", "fails"), (302, "http://h/a/", "warns", "warns"), (302, "http://h/a?1", "ok", "ok"),
    (302, "https://h/thanks", "ok", "ok"), (303, "https://h/a", "ok", "ok"),
  ])
  func writes(status: Int, target: String, ofForm: String, ofOthers: String) throws {
    func outcome(_ members: String) throws -> String {
      switch WriteRedirect(try request("/a", members), status: status, from: "http://h/a", to: target) {
      case .performed: "ok"
      case .doubtful: "warns"
      case .notPerformed: "fails"
      }
    }
    #expect(try outcome(Self.form) == ofForm)
    let uploads = [#""body_file":{"store":"s","path":"a"}"#, #""files":[{"name":"f","filename":"a","text":"b"}]"#]
    for members in [Self.json, #""body":"{}""#] + uploads { #expect(try outcome(members) == ofOthers) }
  }

  @Test func aMessageNamesOnlyItsOwnChecks() {
    let quoted = CheckFailure([.loginPage], "the server says").message
    let failure = CheckFailure([.morePages, .unmetTotal], quoted)
    #expect(CheckFailure(message: failure.message) == failure)
    #expect(CheckFailure(message: failure.message + " (POST http://h/)")?.checks == failure.checks)
    #expect(CheckFailure(message: failure.message + " --ignore-check newer") == nil)
  }
}
