internal import Clockwork
internal import Digests
internal import Fetch
internal import Flow
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Sends the requests of one attempt at a flow through the `FetchPipeline`, with its cookies and its overrides.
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
  private let cookies = CookieJar()
  private var cachedAccount: String?

  init(flow: JSONValue, overrides: FlowOverrides?) { (self.flow, self.overrides) = (flow, overrides) }

  func send(_ request: FlowRequest, _ context: TaskContext) async throws -> FlowResponse {
    let fetched = try await pipeline(for: request, context).run()
    let (response, json) = (fetched.response, fetched.output.jsonText)
    let body = fetched.output.text ?? json ?? response.body
    return FlowResponse(
      members: fetched.value, body: body, json: json == body ? nil : json, status: response.status,
      contentType: response.headers["content-type"])
  }

  func task(of child: FlowChild, _ context: TaskContext) -> JSONValue {
    var withheld: [String] = []
    defer { warn(of: withheld, context) }
    return overrides?.task(of: child, masks: context.run.shared.masks, withheld: &withheld) ?? child.task
  }

  private func pipeline(for request: FlowRequest, _ context: TaskContext) throws(TaskFailure) -> FetchPipeline {
    var withheld: [String] = []
    let masks = context.run.shared.masks
    let arguments = overrides?.arguments(of: request, masks: masks, withheld: &withheld) ?? request.arguments
    warn(of: withheld, context)
    var plan: FetchPlan
    do { plan = try FetchCompiler(urls: .client).plan(arguments) } catch { throw TaskFailure(error) }
    if let deadline = request.deadline {
      // A poll's last request must not outlast the poll.
      let left = max(.milliseconds(1), deadline - MonotonicClock.now)
      plan.request.timeout = min(left, plan.request.timeout ?? left)
    }
    var pipeline = FetchPipeline(plan, context)
    pipeline.fetcher.cookies = cookies
    if plan.save != nil { pipeline.placement.session = account(masks) }
    if request.needsText || request.needsJSON {
      pipeline.add(DecodeStep(needsText: request.needsText, needsJSON: request.needsJSON), reading: .everything)
    }
    return pipeline
  }

  /// Two flows may log in as different users and then request the same URL. Secrets count by their names.
  private func account(_ masks: [SecretMask]) -> String {
    if let cachedAccount { return cachedAccount }
    let text = (flow["vars"]?.text ?? "") + (flow["steps"]?.text ?? "")
    let names = masks.flatMap { $0.names(in: text) }.joined(separator: ",")
    let account = Digest.identifier(masks.reduce(text) { $1.text($0) }, names)
    cachedAccount = account
    return account
  }

  private func warn(of withheld: [String], _ context: TaskContext) {
    guard !withheld.isEmpty else { return }
    context.run.shared.warn(
      .headersWithheld,
      "\(withheld.joined(separator: ", ")) did not go to an origin that only a response named; if you trust that "
        + "origin, set the header in the step")
  }
}
