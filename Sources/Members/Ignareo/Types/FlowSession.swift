internal import Clockwork
internal import Fetch
internal import Flow
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Sends the HTTP requests of one attempt of a flow (a task that runs a scripted series of requests, called steps)
/// through the `FetchPipeline`. The requests share one cookie jar, and the flow's overrides (settings from flags such
/// as `-H`, `--proxy` and `--save`) apply to them.
///
/// Guarded by: the attempt's loop.
final class FlowSession {
  /// Decodes the body for the flow's variables.
  private struct DecodeStep: PageStep {
    let needsText: Bool
    let needsJSON: Bool

    func apply(to page: Page, _ output: inout PageOutput) throws {
      if needsText { output.text = try page.text() }
      if needsJSON { output.jsonText = try page.jsonText() }
    }
  }

  private let flow: JSONValue
  private let overrides: FlowOverrides?
  let cookies: CookieJar
  /// The history of responses that shows whether a login succeeded. Nil unless this is the `--login` flow, which signs
  /// in to a site so that other tasks can use its cookies.
  private(set) var trail: LoginTrail?
  /// Checks that the landing page (the page on which the login ended) can be requested again. Nil until the `--login`
  /// flow has sent a request.
  private(set) var landingCheck: LandingCheck?
  /// Computes the identity of each saved file: a hash that decides which existing file a download may replace. Nil
  /// until the flow saves a response.
  private var files: FlowFiles?
  /// Whether this flow has added another flow to its batch. If so, saving no file is not an error, because the added
  /// flow inherits the `save` override and may save the file instead.
  private var hasAddedFlow = false
  /// Describes the latest request's redirect to a login page, if there was one. The redirect is reported only when the
  /// flow ends, because a later step may still log in.
  private var loginRedirect: LoginRedirect?

  init(flow: JSONValue, overrides: FlowOverrides?, isLogin: Bool) {
    self.flow = flow
    self.overrides = overrides
    cookies = CookieJar(overrides?.login)
    trail = isLogin ? LoginTrail() : nil
  }

  /// Sends one request of the flow.
  ///
  /// - Parameter file: set to the identity of the saved file (see `files`), if the response is saved. Pass the same
  ///   value to repeat the request.
  func send(_ request: FlowRequest, file: inout String?, _ context: TaskContext) async throws -> FlowResponse {
    let pipeline = try pipeline(for: request, &file, context)
    loginRedirect = nil
    let earlierCookies = trail == nil ? nil : cookies.cookies
    let fetched = try await pipeline.run()
    let response = fetched.response
    let json = fetched.output.jsonText
    if let earlierCookies { record(response, to: pipeline.plan.request, after: earlierCookies) }
    if response.wasRedirected {
      loginRedirect = LoginRedirect(
        pipeline.plan.request, endedAt: response.url, status: response.status, masks: context.run.shared.masks)
    }
    let body = fetched.output.text ?? json ?? response.body
    return FlowResponse(
      members: fetched.value, body: body, json: json == body ? nil : json, status: response.status,
      contentType: response.headers["content-type"])
  }

  /// Adds a response of the `--login` flow to `trail`. `earlier` holds the cookies from before the request.
  private func record(_ response: HTTPClientResponse, to request: FetchRequest, after earlier: [StoredCookie]) {
    guard let url = ParsedURL(request.url), let finalURL = ParsedURL(response.url) else { return }
    landingCheck = LandingCheck(after: request)
    let hasNewCookie = cookies.cookies.contains { new in !earlier.contains { $0.value == new.value } }
    trail?.add(
      LoginTrail.Step(
        method: request.method, url: url, finalURL: finalURL, wasRedirected: response.wasRedirected,
        hasPasswordField: PasswordField.isIn(response), changedCookies: hasNewCookie))
  }

  /// Returns the JSON of a task that the flow adds to its batch, with the overrides applied.
  func task(of child: FlowChild, _ context: TaskContext) -> JSONValue {
    hasAddedFlow = hasAddedFlow || child.isAgain || FetchKind(task: child.task) == .flow
    var withheld = FlowOverrides.Withheld()
    defer { warn(of: withheld, context) }
    return overrides?.task(of: child, masks: context.run.shared.masks, withheld: &withheld) ?? child.task
  }

  /// Call this when the flow has succeeded. Reports a final redirect to a login page, or an expected file that was not
  /// saved.
  ///
  /// - Parameter mayHaveActed: whether one of the flow's requests may have had a side effect.
  func checkOutcome(mayHaveActed: Bool, _ context: TaskContext) throws(TaskFailure) {
    // `isRefusal` means that the server has clearly refused the request. Other redirects may be harmless, because a
    // successful sign-up also ends on a login page.
    if let loginRedirect, loginRedirect.isRefusal {
      try loginRedirect.report(isSaved: false, mayHaveActed: mayHaveActed, to: context.run.shared)
    }
    // The remaining check applies if the overrides expect a file, but the flow has neither saved one nor added a flow
    // that could save it.
    guard files == nil, !hasAddedFlow, overrides?.expectsFile == true, let save = overrides?.save else { return }
    let cause = "the flow's last request step did not run, or was a HEAD"
    guard !save.isDirectory else { return context.run.shared.warn(.nothingSaved, "nothing was saved: \(cause)") }
    throw TaskFailure(
      .assertion, "'\(save.path)' was not saved: \(cause); to save another step or an optional one, give it `save`",
      mayHaveTakenEffect: mayHaveActed)
  }

  /// Builds the pipeline that sends `request`, with the flow's overrides and cookies. Sets `file` as `send` describes.
  private func pipeline(for request: FlowRequest, _ file: inout String?, _ context: TaskContext) throws(TaskFailure)
    -> FetchPipeline
  {
    var withheld = FlowOverrides.Withheld()
    let masks = context.run.shared.masks
    let arguments = overrides?.arguments(of: request, masks: masks, withheld: &withheld) ?? request.arguments
    warn(of: withheld, context)
    var plan: FetchPlan
    do { plan = try context.runner.compiler.current.plan(arguments) } catch { throw TaskFailure(error) }
    if let deadline = request.deadline {
      // The last request of a polling step must not run past the step's deadline.
      let timeLeft = max(.milliseconds(1), deadline - MonotonicClock.now)
      plan.request.timeout = min(timeLeft, plan.request.timeout ?? timeLeft)
    }
    plan.request.login = overrides?.login
    let pipeline = FetchPipeline(plan, context)
    // Django and others refuse a login over HTTPS that has no `Referer`.
    pipeline.fetcher.visit = Visit(
      cookies: cookies, referrer: trail?.referrer, acceptsLoginPage: true, readsCookies: true)
    pipeline.fetcher.declaredRepeatable = request.declaredRepeatable ?? context.run.shared.declaredRepeatable
    if request.isWrite { pipeline.fetcher.write = FlowWrite(plan.request, step: request.pointer, context.run.shared) }
    if let save = plan.save {
      if file == nil {
        files = files ?? FlowFiles(flow: flow, masks: masks)
        let url = masks.reduce(plan.request.url) { $1.identity(of: $0) }
        file = try files?.identify(save, step: request.pointer, url: url, arguments: request.arguments)
      }
      pipeline.placement.owner = file.map { FileOwner(flowFile: $0, overrides, masks: masks) }
    }
    if request.needsText || request.needsJSON || trail != nil {
      pipeline.add(DecodeStep(needsText: request.needsText, needsJSON: request.needsJSON), reading: .everything)
    }
    return pipeline
  }

  /// Warns about credential headers that were not sent because the flow's steps do not name the request's origin.
  private func warn(of withheld: FlowOverrides.Withheld, _ context: TaskContext) {
    guard !withheld.names.isEmpty else { return }
    context.run.shared.warn(
      .headersWithheld,
      "\(withheld.names.joined(separator: ", ")) did not go to \(withheld.origin), which no request step of the flow "
        + "names; if you trust that origin, set the header in the step")
  }
}
