import Clockwork
import Flags
import Glibc
import HTTP
import JSON
import Loop
import Net

/// A client command's way to the active coordinator.
struct ClusterClient: Sendable {
  /// How long a plain question may take; a batch that is being written to disk takes its time.
  static let answerTimeout = Duration.seconds(60)
  /// A stream with heartbeats that is silent for this long has lost its coordinator.
  static let silenceLimit = Duration.seconds(10)
  /// The code of the `Failure` for such a stream.
  static let silent = "silent"

  let loop: EventLoop
  let http: HTTPClient
  let group: CoordinatorGroup
  var access = ClusterAccess()
  var isEmbedded = false
  /// The URL of the coordinator in use, for messages.
  var base: String { group.preferred.description }
  /// What another command needs to reach the same cluster.
  var sameFlags: String {
    // The flag has no password, and would override the variable that has it.
    let isImplied = access.hasPasswordInEnvironment || group.text == "http://127.0.0.1:55555"
    return (isImplied ? "" : " --coordinator \(group.text)") + access.flags
  }

  static let flags =
    [
      Flag("coordinator", .value("URL,…"), "the coordinator and its standbys (default http://127.0.0.1:55555)"),
      Flag("json", .boolean, "print the output as JSON"),
    ] + ClusterAccess.flags

  /// Runs a client command on a loop of its own.
  static func run(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    let access = try ClusterAccess(flags)
    let urls = try CoordinatorURL.list(flags, access)
    return try runOnLoop { loop in
      let client = HTTPClient(loop: loop, configuration: HTTPClientConfiguration())
      defer { client.close() }
      return try await body(ClusterClient(loop: loop, http: client, group: CoordinatorGroup(urls), access: access))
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
      var embedded = ClusterClient(loop: loop, http: client, base: base)
      embedded.isEmbedded = true
      return try await body(embedded)
    }
  }

  /// The same for a story that a person may end: Ctrl-C cancels it, so that it can finish what it has begun to write.
  /// - Precondition: SIGINT and SIGTERM are blocked.
  static func runUntilSignal(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    try run(flags) { try await $0.untilSignal(body) }
  }

  /// The first signal cancels `body`, and the second ends the process. A closing terminal may send SIGHUP twice.
  func untilSignal(
    of numbers: [Int32] = [SIGINT, SIGTERM], _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) async throws -> ExitCode {
    let story = loop.spawn { try await body(self) }
    let signals = try Signals(numbers, on: loop) { number in
      if story.isCancelled, number != SIGHUP { exit(ExitCode.interrupted.rawValue) }
      story.cancel()
    }
    defer { signals.close() }
    return try await story.value
  }

  /// A request whose `url` is only a path: `CoordinatorCall` adds the coordinator that is tried, and its credentials.
  ///
  /// - Parameter path: with its query.
  func request(
    _ path: String, method: String = "GET", headers: HTTPHeaders = [:], body: HTTPClientRequest.Body = .none
  ) -> HTTPClientRequest {
    var request = HTTPClientRequest(path, method: method, headers: headers, body: body)
    request.timeout = Self.answerTimeout
    return request
  }

  func request(_ path: String, method: String, json: JSONValue) -> HTTPClientRequest {
    request(path, method: method, headers: ["Content-Type": "application/json"], body: .bytes(Array(json.bytes)))
  }

  /// For a request that creates something, so that `Failover` may resend it.
  static func newIdempotencyKey() -> String {
    var random = SystemRandomNumberGenerator()
    return "cli-\(UUIDv7(at: WallClock.now, using: &random).text)"
  }

  /// The JSON that the coordinator answers.
  /// - Throws: `Failure`: unreachable, or refused with the problem's words.
  func ask(_ path: String, method: String = "GET") async throws(Failure) -> JSONValue {
    try await ask(request(path, method: method))
  }

  func ask(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue { try json(await send(request)) }

  /// The same for a request that must not be repeated, and can have no idempotency key.
  func askOnce(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue {
    var failover = Failover(request, self)
    failover.sendsOnce = true
    return try json(await failover.run { await $0.fetch() })
  }

  /// The same for a cheap question. It is retried sooner, because behind a proxy no probe finds a frozen coordinator.
  func poll(_ path: String) async throws(Failure) -> JSONValue {
    var request = request(path)
    request.idleTimeout = Self.silenceLimit
    return try await ask(request)
  }

  /// The same where nothing is answered but that it is done.
  func order(_ path: String, method: String) async throws(Failure) {
    _ = try await send(request(path, method: method))
  }

  /// - Returns: a 2xx response.
  func send(_ request: HTTPClientRequest) async throws(Failure) -> CoordinatorCall.Response {
    var failover = Failover(request, self)
    return try await failover.run { await $0.fetch() }
  }

  func json(_ response: CoordinatorCall.Response) throws(Failure) -> JSONValue {
    guard let value = try? JSONValue.parse(response.body) else { throw .notACoordinator(base) }
    return value
  }

  /// Hands out a response's body as it comes, until `chunk` returns false.
  /// - Throws: `Failure`; a refusal before any byte was handed out.
  func follow(
    _ path: String, silence: Duration? = Self.silenceLimit, while chunk: @escaping ([UInt8]) -> Bool
  ) async throws(Failure) {
    var request = request(path)
    (request.timeout, request.idleTimeout) = (nil, silence)
    var failover = Failover(request, self)
    _ = try await failover.run { call throws(Failure) in try await call.stream(chunk) }
  }
}

extension ClusterClient {
  /// For one coordinator that this program has started.
  init(loop: EventLoop, http: HTTPClient, base: String, patience: Duration = Patience.limit) {
    guard let url = CoordinatorURL(base) else { preconditionFailure("\(base) is not a coordinator's URL") }
    self.init(loop: loop, http: http, group: CoordinatorGroup([url], patience: patience))
  }
}
