import Clockwork
import Flags
import Glibc
import HTTP
import JSON
import Loop
import Net

/// The HTTP client with which commands call the cluster's active coordinator. Requests fail over between the
/// coordinator and its standbys.
struct ClusterClient: Sendable {
  /// The timeout of a non-streaming request. It is long because writing a large batch to disk is slow.
  static let responseTimeout = Duration.seconds(60)
  /// The idle timeout of a stream that has heartbeats. After this long without data, the coordinator is considered
  /// lost.
  static let streamIdleTimeout = Duration.seconds(10)
  /// The `Failure.code` of a stream that timed out.
  static let idleTimeoutCode = "silent"

  let loop: EventLoop
  let http: HTTPClient
  /// The coordinators' URLs, and the failover state that all of the command's requests share.
  let group: CoordinatorGroup
  /// The access token and the CA certificates for a secured cluster.
  var access = ClusterAccess()
  /// Whether the coordinator runs inside this process.
  var isEmbedded = false
  /// The URL of the coordinator in use, for messages.
  var base: String { group.preferred.description }
  /// The flags that a suggested follow-up command needs to reach the same cluster.
  var connectionFlags: String {
    // Omit `--coordinator` if the environment variable has a password, because the flag would override the variable and
    // lacks the password.
    let isImplied = access.hasPasswordInEnvironment || group.text == "http://127.0.0.1:55555"
    return (isImplied ? "" : " --coordinator \(group.text)") + access.flagsText
  }

  static let flags =
    [
      Flag("coordinator", .value("URL,…"), "the coordinator and its standbys (default http://127.0.0.1:55555)"),
      Flag("json", .boolean, "print the output as JSON"),
    ] + ClusterAccess.flags

  /// Runs `body` on a new event loop, with a client that is configured by `flags`.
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

  /// Like `run`, but the client connects to a coordinator inside this process.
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

  /// Like `run`, but Ctrl-C cancels `body` instead of killing the process, so that `body` can finish its pending
  /// writes.
  /// - Precondition: SIGINT and SIGTERM are blocked.
  static func runUntilSignal(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    try run(flags) { try await $0.untilSignal(body) }
  }

  /// Runs `body`. The first signal cancels `body`, and a second signal exits the process. A second SIGHUP does not,
  /// because a closing terminal may send SIGHUP twice.
  func untilSignal(
    of numbers: [Int32] = [SIGINT, SIGTERM], _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) async throws -> ExitCode {
    let bodyTask = loop.spawn { try await body(self) }
    let signals = try Signals(numbers, on: loop) { number in
      if bodyTask.isCancelled, number != SIGHUP { exit(ExitCode.interrupted.rawValue) }
      bodyTask.cancel()
    }
    defer { signals.close() }
    return try await bodyTask.value
  }

  /// Creates a request whose `url` is only a path. `CoordinatorCall` later adds a coordinator's address and the
  /// credentials.
  ///
  /// - Parameter path: the path, including any query string.
  func request(
    _ path: String, method: String = "GET", headers: HTTPHeaders = [:], body: HTTPClientRequest.Body = .none
  ) -> HTTPClientRequest {
    var request = HTTPClientRequest(path, method: method, headers: headers, body: body)
    request.timeout = Self.responseTimeout
    return request
  }

  func request(_ path: String, method: String, json: JSONValue) -> HTTPClientRequest {
    request(path, method: method, headers: ["Content-Type": "application/json"], body: .bytes(Array(json.bytes)))
  }

  /// Generates an idempotency key. A request that creates something needs one so that `Failover` can safely resend it.
  static func newIdempotencyKey() -> String {
    var random = SystemRandomNumberGenerator()
    return "cli-\(UUIDv7(at: WallClock.now, using: &random).text)"
  }

  /// Sends a request and returns the JSON body of the response.
  /// - Throws: a `Failure` if no coordinator is reachable or the coordinator rejects the request.
  func fetchJSON(_ path: String, method: String = "GET") async throws(Failure) -> JSONValue {
    try await fetchJSON(request(path, method: method))
  }

  func fetchJSON(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue { try json(await send(request)) }

  /// Like `fetchJSON`, but never resends a request that may have arrived. For non-idempotent requests that cannot have
  /// an idempotency key.
  func fetchJSONOnce(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue {
    var failover = Failover(request, self)
    failover.sendsOnce = true
    return try json(await failover.run { await $0.fetch() })
  }

  /// Like `fetchJSON`, for a request that is cheap to serve. It uses a short idle timeout and so is retried sooner,
  /// because health checks through a proxy cannot detect a frozen coordinator.
  func poll(_ path: String) async throws(Failure) -> JSONValue {
    var request = request(path)
    request.idleTimeout = Self.streamIdleTimeout
    return try await fetchJSON(request)
  }

  /// Sends a request and discards the response body.
  func sendIgnoringResponse(_ path: String, method: String) async throws(Failure) {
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

  /// Streams the body of a response to `onChunk`, until the body ends or `onChunk` returns false. The stream fails
  /// after `idleTimeout` without data.
  /// - Throws: a `Failure`. If the coordinator rejects the request, `onChunk` is never called.
  func follow(
    _ path: String, idleTimeout: Duration? = Self.streamIdleTimeout, while onChunk: @escaping ([UInt8]) -> Bool
  ) async throws(Failure) {
    var request = request(path)
    request.timeout = nil
    request.idleTimeout = idleTimeout
    var failover = Failover(request, self)
    _ = try await failover.run { call throws(Failure) in try await call.stream(onChunk) }
  }
}

extension ClusterClient {
  /// Creates a client for a single coordinator that this program has started.
  init(loop: EventLoop, http: HTTPClient, base: String, failoverTimeout: Duration = RetryBackoff.defaultTimeout) {
    guard let url = CoordinatorURL(base) else { preconditionFailure("\(base) is not a coordinator's URL") }
    self.init(loop: loop, http: http, group: CoordinatorGroup([url], failoverTimeout: failoverTimeout))
  }
}
