package import Flow
import HTML
import HTTP
package import JSON
package import Messages

/// Validates the arguments of an `http` task and compiles them into a `FetchPlan`, or those of a flow (a task with
/// several steps) into a `FlowPlan`. One compiler serves a whole batch, so arguments that tasks share are compiled
/// once.
package final class FetchCompiler {
  private static let maxCachedFlowSelectors = 1_000

  private let urls: URLRules
  private var headers = CompileCache<HTTPHeaders>()
  private var authorizations = CompileCache<Authorization>()
  private var proxies = CompileCache<String>()
  private var authorities = CompileCache<String>()
  private var certificates = CompileCache<String>()
  private var logins = CompileCache<LoginCookies>()
  private var statuses = CompileCache<ExpectedStatus>()
  private var wants = CompileCache<FetchPlan.ResponseParts>()
  private var fields = CompileCache<FieldSelectors>()
  private var items = CompileCache<Selector>()
  private var itemFields = CompileCache<[ExtractedField<ItemSelector>]>()
  private var pointers = CompileCache<[ExtractedField<JSONPointer>]>()
  private var links = CompileCache<LinkSelectors>()
  private var markdown = CompileCache<MarkdownArgument>()
  private var conditions = CompileCache<SuccessCondition>()
  private var caches = CompileCache<CacheArgument>()
  /// Caches the compiled CSS selectors of flows, keyed by their text.
  private var flowSelectors: [[UInt8]: Selector] = [:]

  package init(urls: URLRules) { self.urls = urls }

  package func plan(_ value: JSONValue) throws(ArgumentError) -> FetchPlan {
    let given = try GivenArguments(value)
    guard let url = given[.url] else { throw ArgumentError("/url is missing", pointer: "/url") }
    var plan = FetchPlan(request: FetchRequest(target: try urls.target(url)))
    var content = RequestContent()
    for (name, argument) in given.all { try read(name, argument, into: &plan, &content) }
    try content.write(into: &plan.request)
    if let argument = given[.auth] { try authorize(&plan.request, argument) }
    plan.extraction = try extraction(given)
    let followed = try given[.follow].map { argument throws(ArgumentError) in
      try links.value(of: argument, compile: LinkSelectors.init)
    }
    try FeatureRules(given: given, url: url, followed: followed).apply(to: &plan, urls)
    return plan
  }

  package func flow(_ value: JSONValue) throws(ArgumentError) -> FlowPlan {
    // The flow's parser validates each request with this closure, which returns the error, or nil if the request is
    // valid.
    var rules = RequestRules(fields: FetchArgument.namesInFlows) { [self] arguments in
      do throws(ArgumentError) {
        _ = try plan(arguments)
        return nil
      } catch { return (error.pointer, error.message) }
    }
    rules.selector = { [self] text throws(SelectorError) in
      if let cached = flowSelectors[Array(text.utf8)] { return cached }
      let selector = try Selector(text)
      if flowSelectors.count < Self.maxCachedFlowSelectors { flowSelectors[Array(text.utf8)] = selector }
      return selector
    }
    do { return try FlowPlan(value, rules: rules) } catch { throw ArgumentError(error.message, pointer: error.pointer) }
  }

  private func read(
    _ name: FetchArgument, _ argument: Argument, into plan: inout FetchPlan, _ content: inout RequestContent
  ) throws(ArgumentError) {
    switch name {
    // These arguments depend on others, so `plan(_:)` handles them separately.
    case .url, .auth, .maxBodyBytes, .crawl, .next, .extract, .each, .follow: break
    case .method: plan.request.method = try HTTPFields.method(argument)
    case .query:
      plan.request.target.url = URLTarget.adding(try FormBody.pairs(argument, isQuery: true), to: plan.request.url)
    case .headers: plan.request.headers = try headers.value(of: argument, compile: HTTPFields.headers)
    case .body, .bodyBase64, .bodyFile, .json, .form, .files: try content.add(name, argument)
    case .timeout: plan.request.timeout = try argument.seconds(upTo: FetchLimits.longestTimeout)
    case .followRedirects: plan.request.followsRedirects = try argument.bool()
    case .maxRedirects: plan.request.maxRedirects = try argument.integer(in: 0...100)
    case .proxy: plan.request.proxy = try proxies.value(of: argument, compile: urls.proxy)
    case .verifyTLS: plan.request.verifiesTLS = try argument.bool()
    case .authorities:
      plan.request.caCertificates = try authorities.value(of: argument, compile: PEMText.caCertificates)
    case .clientCertificate:
      plan.request.clientCertificate = try certificates.value(of: argument, compile: PEMText.clientCertificate)
    case .cookies where argument.value.bool == false: plan.request.keepsCookies = false
    case .cookies: plan.request.login = try logins.value(of: argument, compile: LoginCookies.init)
    case .httpVersion:
      plan.request.version = argument.value.string.flatMap(FetchRequest.Version.init)
      if plan.request.version == nil { throw argument.invalid("must be \"1.1\" or \"2\"") }
    case .expectStatus: plan.request.expected = try statuses.value(of: argument, compile: ExpectedStatus.init)
    case .ignoreChecks: plan.request.ignoredChecks = try CheckSet(parsing: argument)
    case .okIf: plan.condition = try conditions.value(of: argument, compile: SuccessCondition.init)
    case .want: plan.wants = try wants.value(of: argument, compile: Self.wants)
    case .markdown: plan.markdown = try markdown.value(of: argument, compile: MarkdownArgument.init)
    case .save: plan.save = try SaveArgument(argument)
    case .cache: plan.request.cache = try caches.value(of: argument, compile: CacheArgument.init)
    }
  }

  private func extraction(_ given: GivenArguments) throws(ArgumentError) -> PageExtraction? {
    guard let each = given[.each] else {
      guard let argument = given[.extract] else { return nil }
      return .fields(try fields.value(of: argument, compile: FieldSelectors.init))
    }
    let selector = try items.value(of: each, compile: ItemSelectors.items)
    // A selector with `::json()` selects JSON that is embedded in the page, so its fields are JSON pointers.
    guard selector.selectsElements else {
      let argument = given[.extract] ?? JSONItemSelectors.defaultFields
      let fields = try pointers.value(of: argument, compile: JSONItemSelectors.fields)
      return .jsonItems(JSONItemSelectors(items: selector, fields: fields))
    }
    let fields = try itemFields.value(of: given[.extract] ?? ItemSelectors.defaultFields, compile: ItemSelectors.fields)
    return .items(ItemSelectors(items: selector, fields: fields))
  }

  private func authorize(_ request: inout FetchRequest, _ argument: Argument) throws(ArgumentError) {
    let authorization = try authorizations.value(of: argument) { [urls] argument throws(ArgumentError) in
      try Authorization(argument, urls)
    }
    guard !request.headers.contains("authorization") else {
      throw argument.invalid("cannot be combined with an Authorization header")
    }
    // A fixed header is added now. Digest and OAuth 2 need further requests, so they are applied when the task runs.
    guard case .header(let value) = authorization else { return request.authorization = authorization }
    request.headers.add("authorization", value)
  }

  private static func wants(_ argument: Argument) throws(ArgumentError) -> FetchPlan.ResponseParts {
    var bits: UInt8 = 0
    for element in try argument.elements() {
      guard let bit = FetchPlan.ResponseParts.names.firstIndex(of: try element.string()) else {
        throw element.invalid("must be one of \(FetchPlan.ResponseParts.names.joined(separator: ", "))")
      }
      bits |= 1 << bit
    }
    return FetchPlan.ResponseParts(rawValue: bits)
  }
}
