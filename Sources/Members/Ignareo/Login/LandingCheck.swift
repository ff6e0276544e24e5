internal import Fetch
internal import HTTP
internal import Net

/// Requests the page that a login has just ended on a second time. Only a page that opens again can later show, by a
/// 404, that the login is lost.
///
/// Guarded by: the loop of the login's attempt.
final class LandingCheck {
  private(set) var opensAgain = false
  private let lastRequest: FetchRequest

  init(after request: FetchRequest) { lastRequest = request }

  func run(on landing: ParsedURL, cookies: CookieJar, _ context: TaskContext) async throws {
    guard LoginWitness.mayRequest(landing.text) else { return }
    var model = lastRequest
    if ParsedURL(model.url)?.hasSameOrigin(as: landing) != true { model.removeCredentials() }
    var request = HTTPClientRequest(model.url)
    request.configure(for: model)
    var probe = request.sideRequest(for: landing.text)
    probe.cookies = cookies
    probe.followsRedirects = false
    probe.maxBodyBytes = PasswordField.searchedBytes
    let outcome = try await Transport(context: context).sendAside(probe, into: BufferSink(reading: .pages), context)
    opensAgain = outcome.response.map { $0.status / 100 == 2 && !PasswordField.isIn($0) } ?? false
  }
}
