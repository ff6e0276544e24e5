internal import Clockwork
package import Fetch
internal import HTTP
package import JSON
package import Loop
package import Messages
internal import Net
internal import Role

/// Runs the flow of `--login` in this process. As a task of a cluster, its cookies would be a stored result.
///
/// Guarded by: the loop's thread.
package final class LoginRun: @unchecked Sendable {
  package struct Outcome: Sendable {
    package let cookies: LoginCookies
    package let verdict: LoginTrail.Verdict
    package let warnings: TaskWarnings
  }

  private let loop: EventLoop
  /// The session of the latest attempt.
  private var session: FlowSession?

  package init(on loop: EventLoop) { self.loop = loop }

  /// - Parameters:
  ///   - account: see `LoginCookies.account`.
  ///   - checksLanding: the job may take a 404 for a success.
  ///   - node: an embedded node, whose target rules apply.
  /// - Throws: `TaskFailure` with its secrets masked, or `CancellationError`.
  package func run(
    _ task: JSONValue, as account: String, secrets: Secrets, checksLanding: Bool, like node: NodeConfiguration?
  ) async throws
    -> Outcome
  {
    var (types, fields, http) = (TaskTypes(), TaskFields(for: .node), HTTPClientConfiguration())
    types.add(FlowTask.type(purpose: .login(checksLanding: checksLanding)) { [self] in session = $0 })
    task.forEachMember { fields.parseMember($0, $1) }
    let draft = try CheckedTask(fields, bytes: task.bytes.count, types: types, secrets: ShardSecrets(secrets))
    if let rules = node?.cluster.targets, !rules.isEmpty { http.targetGuard = TargetGuard(rules) }
    let log = Log(level: .error, format: .text)
    let runner = LoopRunner(loop: loop, types: types, log: log, http: http)
    defer { runner.close() }
    let pool = TaskPool(runners: [runner], capacity: 1, types: types, log: log)
    let record = pool.register([draft])[0]
    await withTaskCancellationHandler {
      await withUnsafeContinuation { continuation in record.whenEnded = { _ in continuation.resume() } }
    } onCancel: {
      loop.execute { pool.cancel(record) }
    }
    guard case .ended(let ending) = record.state else { preconditionFailure("a task has ended twice") }
    if case .error(let failure) = ending.outcome { throw failure }
    guard case .ok = ending.outcome, let session, let trail = session.trail else { throw CancellationError() }
    let mask = secrets.mask
    func texts(_ urls: [ParsedURL?]) -> [String] {
      urls.compactMap { $0?.withoutCredentials.text }.filter { !mask.matches($0) }
    }
    // A password in the flow itself may be in a URL too.
    let forms = trail.forms.map { Sensitivity.mayContainAPIKey($0) ? ParsedURL($0.path, base: $0) : $0 }
    let renewed = session.landingCheck?.renewedCookies
    let cookies = LoginCookies(
      cookies: renewed ?? session.cookies.cookies, account: account, formURLs: texts(forms),
      landingURL: texts([trail.landing]).first, landingOpensAgain: renewed != nil,
      hasFormEverywhere: trail.endsWithPasswordField)
    return Outcome(cookies: cookies, verdict: trail.verdict, warnings: record.remarks.warnings ?? TaskWarnings())
  }
}
