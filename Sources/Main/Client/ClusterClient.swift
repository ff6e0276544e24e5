import Clockwork
import Flags
import Glibc
import HTTP
import JSON
import Loop
import Net

/// A client command's way to the coordinator.
struct ClusterClient: Sendable {
  /// How long a plain question may take; a batch that is being written to disk takes its time.
  static let answerTimeout = Duration.seconds(60)

  let loop: EventLoop
  let http: HTTPClient
  /// `http://host:port`, without a slash at its end.
  let base: String
  var access = ClusterAccess()
  /// What another command needs to reach the same cluster.
  var sameFlags: String { (base == "http://127.0.0.1:55555" ? "" : " --coordinator \(base)") + access.flags }

  static let flags =
    [
      Flag("coordinator", .value("URL"), "the cluster's coordinator (default http://127.0.0.1:55555)"),
      Flag("json", .toggle, "the answer as JSON, for machines"),
    ] + ClusterAccess.flags

  /// Runs a client command on a loop of its own.
  static func run(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    let access = try ClusterAccess(flags)
    let base = try base(flags, access)
    return try runOnLoop { loop in
      let client = HTTPClient(loop: loop, configuration: HTTPClientConfiguration())
      defer { client.close() }
      return try await body(ClusterClient(loop: loop, http: client, base: base, access: access))
    }
  }

  /// The same with a coordinator in this process.
  static func runEmbedded(_ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode) throws -> ExitCode {
    try runOnLoop { loop in
      var configuration = HTTPClientConfiguration()
      configuration.isInProcess = true
      let client = HTTPClient(loop: loop, configuration: configuration)
      defer { client.close() }
      let base = "http://127.0.0.1:\(EmbeddedCluster.coordinatorPort)"
      return try await body(ClusterClient(loop: loop, http: client, base: base))
    }
  }

  /// The same for a story that a person may end: Ctrl-C cancels it, so that it can finish what it has begun to write.
  /// - Precondition: SIGINT and SIGTERM are blocked.
  static func runUntilSignal(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    try run(flags) { try await $0.untilSignal(body) }
  }

  /// The first signal cancels `body`, and the second ends the process.
  func untilSignal(_ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode) async throws -> ExitCode {
    let story = loop.spawn { try await body(self) }
    let signals = try Signals([SIGINT, SIGTERM], on: loop) { _ in
      if story.isCancelled { exit(ExitCode.interrupted.rawValue) }
      story.cancel()
    }
    defer { signals.close() }
    return try await story.value
  }

  /// `--coordinator`, with `http://` where it names no scheme, or `https://` where it is known whom to believe.
  static func base(_ flags: ScannedFlags, _ access: ClusterAccess = ClusterAccess()) throws(UsageError) -> String {
    var text = flags.text("coordinator") ?? "127.0.0.1:55555"
    while text.hasSuffix("/") { text.removeLast() }
    let hasScheme = text.hasPrefix("http://") || text.hasPrefix("https://")
    let isHere = text.hasPrefix("127.") || text.hasPrefix("localhost") || text.hasPrefix("[::1]")
    // A token must not go over a network in the clear.
    let scheme = access.authorities != nil || access.token != nil && !isHere ? "https" : "http"
    let rest = hasScheme ? String(text.drop { $0 != ":" }.dropFirst(3)) : text
    guard Authority(rest, defaultPort: 80) != nil else {
      throw flags.error("coordinator", "'\(Table.printable(text))' is no URL such as http://127.0.0.1:55555")
    }
    return hasScheme ? text : "\(scheme)://\(text)"
  }

  /// - Parameter path: with its query.
  func request(
    _ path: String, method: String = "GET", headers: HTTPHeaders = [:], body: HTTPClientRequest.Body = .none
  ) -> HTTPClientRequest {
    var request = HTTPClientRequest(base + path, method: method, headers: headers, body: body)
    access.open(&request)
    return request
  }

  /// The JSON that the coordinator answers.
  /// - Throws: `Failure`: unreachable, or refused with the problem's words.
  func ask(_ path: String, method: String = "GET") async throws(Failure) -> JSONValue {
    var request = request(path, method: method)
    request.timeout = Self.answerTimeout
    return try await ask(request)
  }

  func ask(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue { try await submit(request).answer }

  /// - Returns: whether something was made; else an earlier call under the same key had made it.
  func submit(_ request: HTTPClientRequest) async throws(Failure) -> (answer: JSONValue, isNew: Bool) {
    let response = try await answer(request)
    guard let value = try? JSONValue.parse(response.body) else { throw notACoordinator() }
    return (value, response.status == 202)
  }

  /// The same where nothing is answered but that it is done.
  func order(_ path: String, method: String) async throws(Failure) {
    var request = request(path, method: method)
    request.timeout = Self.answerTimeout
    _ = try await answer(request)
  }

  private func answer(_ request: HTTPClientRequest) async throws(Failure) -> HTTPClientResponse {
    let response: HTTPClientResponse
    do throws(HTTPClientError) {
      response = try await http.fetch(request)
    } catch {
      throw failure(error)
    }
    guard (200..<300).contains(response.status) else {
      throw refusal(response.status, response.body, retryAfter: response.headers["Retry-After"])
    }
    return response
  }

  /// Hands out an answer's body as it comes.
  /// - Throws: `Failure`; a refusal before any byte was handed out.
  func stream(_ path: String, _ chunk: @escaping ([UInt8]) -> Void) async throws(Failure) {
    try await follow(
      path,
      while: { bytes in
        chunk(bytes)
        return true
      })
  }

  /// The same until `chunk` says that it wants no more.
  func follow(_ path: String, while chunk: @escaping ([UInt8]) -> Bool) async throws(Failure) {
    var request = request(path)
    request.timeout = nil
    let stream = AnswerStream(chunk)
    let outcome = await stream.run(request, http)
    if stream.isOver { return }
    if let error = outcome { throw failure(error) }
    guard (200..<300).contains(stream.status) else { throw refusal(stream.status, stream.refused, retryAfter: nil) }
  }

  /// What a transfer's failure means for the person in front.
  private func failure(_ error: HTTPClientError) -> Failure {
    switch error.code {
    case .badURL, .badRequest, .tooLarge, .headTooLarge, .tooManyRedirects, .forbidden: Failure(error.message)
    case .tls where access.authorities == nil:
      Failure(
        "\(error.message)\nSay whom to believe: --ca FILE, or --secure DIR with the cluster's folder.",
        status: .unreachable)
    case .dns, .connect, .tls, .timeout, .closed, .protocolError, .cancelled: unreachable(error.message)
    }
  }

  func unreachable(_ cause: String) -> Failure {
    Failure(
      "the coordinator at \(base) cannot be reached: \(cause)\n"
        + "Start a cluster with `ignareo up`, or say where it is: --coordinator URL or IGNAREO_COORDINATOR.",
      status: .unreachable)
  }

  private func notACoordinator() -> Failure {
    Failure("\(base) answers, but not as a coordinator does: is the URL right?", status: .unreachable)
  }

  private func refusal(_ status: Int, _ body: [UInt8], retryAfter: String?) -> Failure {
    guard let problem = try? JSONValue.parse(body), problem.kind == .object else {
      return status == 404 ? notACoordinator() : Failure("the coordinator answered \(status)")
    }
    let wait = retryAfter.map { " (worth another try in \(Table.printable($0)) s)" } ?? ""
    // Who starts or goes down is there for nobody, and may soon be.
    let code = problem["type"]?.string?.split(separator: ":").last.map(String.init)
    let isAway = code == "starting" || code == "draining"
    return Failure(
      Refusal(status: status, problem: problem).text + wait, status: isAway ? .unreachable : .failed, code: code)
  }
}
