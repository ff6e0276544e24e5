import Clockwork
import Coordinator
import Flags
import Glibc
import HTTP
import IgnareoClient
import JSON
import Loop
import Net

/// A `CoordinatorClient` as commands use it: flags configure it, signals interrupt it, and it throws `Failure`.
struct ClusterClient: Sendable {
  private(set) var coordinator: CoordinatorClient
  private let access: ClusterAccess

  init(_ coordinator: CoordinatorClient, access: ClusterAccess = ClusterAccess()) {
    self.coordinator = coordinator
    self.access = access
    reportOutages { Terminal.say($0) }
  }

  /// Creates a client for a single coordinator that this program has started.
  init(_ http: HTTPClient, base: String) {
    guard let url = CoordinatorURL(base) else { preconditionFailure("\(base) is not a coordinator's URL") }
    self.init(CoordinatorClient(http, CoordinatorGroup([url])))
  }

  var loop: EventLoop { coordinator.loop }
  var group: CoordinatorGroup { coordinator.group }
  /// Whether the coordinator runs inside this process.
  var isEmbedded: Bool { coordinator.isInProcess }
  /// False for an embedded cluster, whose job prints its own summary.
  var wantsJSON: Bool { access.wantsJSON }
  var hasCA: Bool { coordinator.credentials.caBundle != nil }
  /// The URL of the coordinator in use, for messages.
  var base: String { group.preferred.description }
  /// The flags that a suggested follow-up command needs to reach the same cluster.
  var connectionFlags: String {
    // Omit `--coordinator` if the environment variable has a password, because the flag would override the variable and
    // lacks the password.
    let isImplied = access.hasPasswordInEnvironment || group.text == "http://127.0.0.1:55555"
    return (isImplied ? "" : " --coordinator \(group.text)") + access.flagsText
  }

  static let flags: [AnyFlag] = [.coordinator, .json, .secure, .ca]

  /// Runs `body` on a new event loop, with a client that is configured by `flags`.
  static func run(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    let access = try ClusterAccess(flags)
    let group = try access.coordinators(flags)
    return try runOnLoop { loop in
      let client = HTTPClient(loop: loop, configuration: HTTPClientConfiguration())
      defer { client.close() }
      return try await body(
        ClusterClient(CoordinatorClient(client, group, credentials: access.credentials), access: access))
    }
  }

  /// Like `run`, for a command that only prints the response that `fetch` returns, if any.
  static func show(
    _ flags: ScannedFlags, as text: @escaping @Sendable (JSONValue) -> String?,
    _ fetch: @escaping @Sendable (ClusterClient) async throws -> JSONValue?
  ) throws -> ExitCode {
    try run(flags) { client in
      if let response = try await fetch(client) { client.print(response, as: text(response)) }
      return .success
    }
  }

  /// Like `run`, but the client connects to a coordinator inside this process.
  static func runEmbedded(_ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode) throws -> ExitCode {
    try runOnLoop { loop in
      var configuration = HTTPClientConfiguration()
      configuration.isInProcess = true
      let client = HTTPClient(loop: loop, configuration: configuration)
      defer { client.close() }
      return try await body(ClusterClient(client, base: "http://127.0.0.1:\(EmbeddedCluster.coordinatorPort)"))
    }
  }

  /// Like `run`, but Ctrl-C cancels `body` instead of killing the process, so that `body` can finish its pending
  /// writes.
  /// - Precondition: SIGINT and SIGTERM are blocked.
  static func runUntilSignal(
    _ flags: ScannedFlags, _ body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) throws -> ExitCode {
    try run(flags) { try await $0.untilSignal(running: body) }
  }

  /// Runs `body`. The first signal cancels `body`, and a second signal exits the process.
  ///
  /// - Parameters:
  ///   - repeatable: the signals that never exit the process. A closing terminal may send SIGHUP twice.
  ///   - onStop: called with the first signal.
  func untilSignal(
    of numbers: [Int32] = [SIGINT, SIGTERM], repeatable: [Int32] = [SIGHUP],
    onStop: @escaping (Int32) -> Void = { _ in },
    running body: @escaping @Sendable (ClusterClient) async throws -> ExitCode
  ) async throws -> ExitCode {
    let bodyTask = loop.spawn { try await body(self) }
    let signals = try Signals(numbers, on: loop) { number in
      if !bodyTask.isCancelled { onStop(number) }
      if bodyTask.isCancelled, !repeatable.contains(number) { exit(ExitCode.interrupted.rawValue) }
      bodyTask.cancel()
    }
    defer { signals.close() }
    return try await bodyTask.value
  }

  /// A client of the same cluster that does not wait for a standby to take over.
  var withoutWaiting: ClusterClient {
    var client = self
    client.coordinator.outages = OutageTimer(timeout: .zero)
    return client
  }

  /// Sets how the user learns that the command waits for a coordinator. Commands that redraw the terminal call it.
  func reportOutages(to show: @escaping (String) -> Void) {
    guard !isEmbedded else { return }
    let seconds = Int(coordinator.outages.timeout.inSeconds)
    coordinator.outages.onWait = { [group] in
      show("waiting up to \(seconds) s for a coordinator: \(Failure($0, in: group, isEmbedded: false))")
    }
  }

  /// Prints a response as `text`, or as it is with `--json` or without a text.
  func print(_ response: JSONValue, as text: @autoclosure () -> String?) {
    Terminal.write((wantsJSON ? nil : text()) ?? response.line)
  }

  // MARK: The requests of `CoordinatorClient`

  func failure(_ error: ClientError) -> Failure { Failure(error, in: group, isEmbedded: isEmbedded) }

  /// The error for a response that lacks what a coordinator's has.
  var notACoordinator: Failure { failure(.notACoordinator(group.preferred)) }

  static func newIdempotencyKey() -> String { CoordinatorClient.newIdempotencyKey(prefix: "cli") }

  func request(
    _ path: String, method: String = "GET", headers: HTTPHeaders = [:], body: HTTPClientRequest.Body = .none
  ) -> HTTPClientRequest {
    coordinator.request(path, method: method, headers: headers, body: body)
  }

  func post(_ path: String, _ options: BatchOptions, headers: HTTPHeaders, body: HTTPClientRequest.Body = .none)
    -> HTTPClientRequest
  {
    var headers = headers
    options.addHeaders(to: &headers)
    return request(options.appended(to: path), method: "POST", headers: headers, body: body)
  }

  func request(_ path: String, method: String, json: JSONValue) -> HTTPClientRequest {
    coordinator.request(path, method: method, json: json)
  }

  /// Sends a request and returns the JSON body of the response.
  /// - Throws: a `Failure` if no coordinator is reachable or the coordinator rejects the request.
  func fetchJSON(_ path: String, method: String = "GET") async throws(Failure) -> JSONValue {
    try await fetchJSON(request(path, method: method))
  }

  func fetchJSON(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue { try json(await send(request)) }

  /// Like `fetchJSON`, but never resends a request that may have arrived.
  func fetchJSONOnce(_ request: HTTPClientRequest) async throws(Failure) -> JSONValue {
    try json(await send(request, once: true))
  }

  func poll(_ path: String) async throws(Failure) -> JSONValue {
    do { return try await coordinator.poll(path) { $0 } } catch { throw failure(error) }
  }

  /// Sends a request and discards the response body.
  func sendIgnoringResponse(_ path: String, method: String) async throws(Failure) {
    _ = try await send(request(path, method: method))
  }

  func send(_ request: HTTPClientRequest, once: Bool = false) async throws(Failure) -> CoordinatorCall.Response {
    do { return try await coordinator.send(request, once: once) } catch { throw failure(error) }
  }

  func json(_ response: CoordinatorCall.Response) throws(Failure) -> JSONValue {
    do { return try coordinator.json(response) } catch { throw failure(error) }
  }

  func follow(
    _ path: String, idleTimeout: Duration? = CoordinatorClient.streamIdleTimeout,
    while onChunk: @escaping ([UInt8]) -> Bool
  ) async throws(Failure) {
    do { try await coordinator.follow(path, idleTimeout: idleTimeout, while: onChunk) } catch { throw failure(error) }
  }

  func read(_ reader: ResultReader, follow: Bool) async throws(Failure) {
    do { try await reader.read(follow: follow) } catch { throw failure(error) }
  }
}
