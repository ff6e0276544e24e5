internal import Crawl
internal import HTTP
internal import JSON
internal import Net
internal import Pagination

/// The arguments of `http`, read and checked.
struct HTTPArguments: Sendable {
  /// Each has its schema in `HTTPArguments+schema`, and is taken below: the compiler misses one that is not.
  enum Name: String, CaseIterable {
    case url, method, query, headers, auth, body
    case bodyBase64 = "body_base64"
    case json, form, files
    case timeout = "timeout_s"
    case followRedirects = "follow_redirects"
    case maxRedirects = "max_redirects"
    case maxBodyBytes = "max_body_bytes"
    case proxy
    case verifyTLS = "verify_tls"
    case authorities = "ca"
    case clientCertificate = "client_cert"
    case httpVersion = "http_version"
    case expectStatus = "expect_status"
    case want, save, extract, crawl, next
  }

  struct Wants: OptionSet, Sendable {
    /// In the order of their bits.
    static let names = ["status", "headers", "body", "json", "bytes", "timing"]
    static let status = Wants(rawValue: 1 << 0)
    static let headers = Wants(rawValue: 1 << 1)
    static let body = Wants(rawValue: 1 << 2)
    static let json = Wants(rawValue: 1 << 3)
    static let bytes = Wants(rawValue: 1 << 4)
    static let timing = Wants(rawValue: 1 << 5)

    let rawValue: UInt8
  }

  var request: HTTPClientRequest
  /// `host:port`, as messages name it.
  var host: String
  var oauth2: OAuthClient?
  var expected = ExpectedStatus.belowErrors
  var wants: Wants = [.status, .body]
  var save: SaveArgument?
  private(set) var extraction: Extraction?
  private(set) var crawl: CrawlArgument?
  private(set) var paginator: Paginator?
  private(set) var isLoggedIn = false

  var isRepeatable: Bool { HTTPMethod.isIdempotent(request.method) }

  /// What becomes of the answer's body where nobody but the task's value wants it.
  var bodyUse: HTTPClientRequest.BodyUse { extraction == nil && paginator == nil ? wantedBodyUse : .kept }

  /// The same by `want` alone.
  var wantedBodyUse: HTTPClientRequest.BodyUse {
    if wants.contains(.body) || wants.contains(.json) { return .kept }
    return wants.contains(.bytes) ? .counted : .dropped
  }

  var withoutBody: HTTPArguments {
    var arguments = self
    arguments.wants.subtract([.body, .json])
    return arguments
  }

  /// Those of a request in a flow, which cannot save a file, and extracts in a step of its own.
  static let names = Name.allCases.filter { ![.save, .extract, .crawl, .next].contains($0) }.map(\.rawValue)
  private static let allNames = Name.allCases.map(\.rawValue)

  init(_ value: JSONValue) throws(TaskFailure) {
    let members = try Argument(value).members()
    guard let url = members.last(where: { $0.name == Name.url.rawValue })?.argument else {
      // `ulr` says more than that there is none.
      for (name, argument) in members where Name(rawValue: name) == nil { throw argument.unknown(among: Self.allNames) }
      throw TaskFailure(.badArguments, "/url is missing", pointer: "/url")
    }
    let target = try URLTarget(url)
    host = target.host
    request = HTTPClientRequest(target.url)
    // Read first, because it changes the default and the range of `max_body_bytes`.
    if let argument = members.first(where: { $0.name == Name.save.rawValue })?.argument, !argument.value.isNull {
      save = try SaveArgument(argument)
    }
    let next = members.first { $0.name == Name.next.rawValue && !$0.argument.value.isNull }?.argument
    request.maxBodyBytes = save != nil ? nil : next != nil ? NextArgument.defaultBodyBytes : 1 << 20
    // The attempt's own limit ends it, unless the arguments say otherwise.
    request.timeout = nil
    var content = RequestContent()
    var auth: Argument?
    for (name, argument) in members {
      guard let name = Name(rawValue: name) else { throw argument.unknown(among: Self.allNames) }
      // Null means "not given", but for `json`, whose value it may be.
      if argument.value.isNull, name != .json { continue }
      if name == .auth { auth = argument }
      if name == .crawl { crawl = try CrawlArgument(argument, url: url) }
      try take(name, argument, &content)
    }
    try content.write(into: &request)
    if let auth { oauth2 = try Authorization.read(auth, into: &request) }
    request.acceptsCompression = request.headers.takePackedAnswers
    if extraction != nil {
      try configureExtraction(hasWant: members.contains { $0.name == Name.want.rawValue && !$0.argument.value.isNull })
    }
    isLoggedIn = crawl != nil && CrawlCredentials.are(in: value)
    if crawl != nil { try configureCrawl(members) }
    if let next { try configurePaging(next) }
    if save != nil { try configureDownload() }
  }

  /// Turns the first page's request into this page's.
  private mutating func configurePaging(_ next: Argument) throws(TaskFailure) {
    guard save == nil else {
      throw next.refused("cannot be combined with save; list the URLs first, then download them")
    }
    guard request.method != "HEAD" else { throw next.refused("needs a response body, which HEAD does not have") }
    if let name = extraction?.names.first(where: PageOutcome.fieldNames.contains) {
      throw next.refused("sets \(name) in the value; give the extracted field another name")
    }
    let body: [UInt8]? = if case .bytes(let bytes) = request.body { bytes } else { nil }
    let first = PageRequest(url: request.url, body: body ?? [], contentType: request.headers["content-type"])
    let paginator: Paginator
    do { paginator = try Paginator(NextArgument(next.value), first: first) } catch {
      throw TaskFailure(.badArguments, "/next: \(error.message)", pointer: next.pointer)
    }
    self.paginator = paginator
    try retarget(paginator.request.url)
    if body != nil { request.body = .bytes(paginator.request.body) }
    for status in paginator.extraStatuses { expected.insert(status) }
    guard paginator.request.isForeign else { return }
    let negotiation = request.headers.all.filter { ["accept", "accept-language"].contains($0.name.lowercased()) }
    dropCredentials()
    for field in negotiation { request.headers.add(field.name, field.value) }
  }

  private mutating func configureExtraction(hasWant: Bool) throws(TaskFailure) {
    guard save == nil, request.method != "HEAD" else {
      let problem =
        save == nil ? "needs a response body, which HEAD does not have" : "cannot be combined with save; use two tasks"
      throw TaskFailure(.badArguments, "/extract \(problem)", pointer: "/extract")
    }
    if !hasWant { wants = .status }
  }

  private mutating func configureDownload() throws(TaskFailure) {
    guard request.method != "HEAD" else {
      throw TaskFailure(.badArguments, "/save needs a response body, which HEAD does not have", pointer: "/save")
    }
    // A file has the server's exact bytes, and ranges count those.
    request.headers.remove("accept-encoding")
    request.headers.add("Accept-Encoding", "identity")
    (request.acceptsCompression, request.idleTimeout) = (false, StoreLimits.idleTimeout)
    wants = wants.intersection([.headers, .timing]).union([.status])
  }

  private mutating func take(
    _ name: Name, _ argument: Argument, _ content: inout RequestContent
  ) throws(TaskFailure) {
    switch name {
    // Read behind the header fields, which may speak of the same.
    case .url, .auth: break
    case .save, .crawl, .next: break
    case .method: request.method = try HTTPFields.method(argument)
    case .query: request.url = URLTarget.adding(try FormBody.pairs(argument, isQuery: true), to: request.url)
    case .headers: try HTTPFields.read(argument, into: &request.headers)
    case .body, .bodyBase64, .json, .form, .files: try content.take(name, argument)
    case .timeout: request.timeout = try argument.seconds(upTo: Limits.longestTimeout)
    case .followRedirects: request.followsRedirects = try argument.bool()
    case .maxRedirects: request.maxRedirects = try argument.integer(in: 0...100)
    case .maxBodyBytes: request.maxBodyBytes = try argument.integer(in: 0...(save == nil ? Limits.bodyBytes : .max))
    case .proxy: request.proxy = try URLTarget.proxy(argument)
    case .verifyTLS: request.verifiesTLS = try argument.bool()
    case .authorities: request.authorities = try PEMText.authorities(argument)
    case .clientCertificate: request.clientCertificate = try PEMText.clientCertificate(argument)
    case .httpVersion: request.version = try Self.version(argument)
    case .expectStatus: expected = try ExpectedStatus(argument)
    case .extract: extraction = try Extraction(argument)
    case .want: wants = try Self.wants(argument)
    }
  }

  private static func version(_ argument: Argument) throws(TaskFailure) -> HTTPClientRequest.VersionPolicy {
    switch argument.value.string {
    case "1.1": .http1
    case "2": .http2
    default: throw argument.refused("must be \"1.1\" or \"2\"")
    }
  }

  private static func wants(_ argument: Argument) throws(TaskFailure) -> Wants {
    var wants: Wants = []
    for element in try argument.elements() {
      guard let bit = Wants.names.firstIndex(of: try element.string()) else {
        throw element.refused("must be one of \(Wants.names.joined(separator: ", "))")
      }
      wants.insert(Wants(rawValue: 1 << bit))
    }
    return wants
  }
}
