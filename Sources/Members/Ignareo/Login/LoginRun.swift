internal import Clockwork
package import Fetch
internal import HTTP
package import JSON
package import Loop
package import Messages
package import Net

/// Runs the login flow (a sequence of HTTP requests) of `--login` in this process. The flow is not submitted to a
/// cluster, because the cluster would store its cookies as a task result.
///
/// Guarded by: the loop's thread.
package final class LoginRun: @unchecked Sendable {
  package struct Outcome: Sendable {
    package let cookies: LoginCookies
    /// Whether the site appears to have accepted the password.
    package let verdict: LoginTrail.Verdict
    package let warnings: TaskWarnings
  }

  private let loop: EventLoop
  /// The session of the latest attempt.
  private var session: FlowSession?

  package init(on loop: EventLoop) { self.loop = loop }

  /// Runs the flow and returns the cookies of the logged-in session.
  ///
  /// - Parameters:
  ///   - account: identifies the user, so that the saved files of different users stay separate.
  ///   - checksLanding: whether to request the page on which the login ends a second time. A job that may treat a 404
  ///     as a success needs that page to detect an expired login.
  /// - Throws: `TaskFailure` with its secrets masked, or `CancellationError`.
  package func run(
    _ task: JSONValue, as account: String, secrets: Secrets, checksLanding: Bool, targets: TargetRules
  ) async throws
    -> Outcome
  {
    var types = TaskTypes()
    var fields = TaskFields(for: .node)
    var http = HTTPClientConfiguration()
    types.add(FlowTask.type(purpose: .login(checksLanding: checksLanding)) { [self] in session = $0 })
    task.forEachMember { fields.parseMember($0, $1) }
    let checkedTask = try CheckedTask(fields, bytes: task.bytes.count, types: types, secrets: ShardSecrets(secrets))
    http.targetGuard = TargetGuard(targets)
    let log = Log(level: .error, format: .text)
    let runner = LoopRunner(loop: loop, types: types, log: log, http: http)
    defer { runner.close() }
    let pool = TaskPool(runners: [runner], capacity: 1, types: types, log: log)
    let record = pool.register([checkedTask])[0]
    await withTaskCancellationHandler {
      await withUnsafeContinuation { continuation in record.whenEnded = { _ in continuation.resume() } }
    } onCancel: {
      loop.execute { pool.cancel(record) }
    }
    guard case .ended(let ending) = record.state else { preconditionFailure("a task has ended twice") }
    if case .error(let failure) = ending.outcome { throw failure }
    // The trail records what the login encountered, such as its forms and the page on which it ended.
    guard case .ok = ending.outcome, let session, let trail = session.trail else { throw CancellationError() }
    let mask = secrets.mask
    /// Returns the URLs as text, omitting any that contains a secret.
    func secretFreeURLs(_ urls: [ParsedURL?]) -> [String] {
      urls.compactMap { $0?.withoutCredentials.text }.filter { !mask.matches($0) }
    }
    // A password that is written directly in the flow is not masked and may appear in a URL, so drop the query of any
    // URL that may contain a credential.
    let forms = trail.forms.map { Sensitivity.mayContainAPIKey($0) ? ParsedURL($0.path, base: $0) : $0 }
    let renewed = session.landingCheck?.renewedCookies
    let cookies = LoginCookies(
      cookies: renewed ?? session.cookies.cookies, account: account, formURLs: secretFreeURLs(forms),
      landingURL: secretFreeURLs([trail.landing]).first, landingOpensAgain: renewed != nil,
      hasFormEverywhere: trail.endsWithPasswordField)
    return Outcome(cookies: cookies, verdict: trail.verdict, warnings: record.remarks.warnings ?? TaskWarnings())
  }
}
