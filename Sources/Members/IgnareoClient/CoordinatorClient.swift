import Clockwork
package import HTTP
package import JSON
package import Loop
package import Net

/// The HTTP client of a cluster's active coordinator, which the command and the library share. Requests fail over
/// between the coordinator and its standbys.
///
/// Start here. `Failover` delivers each request, `IdempotentUpload` submits tasks, and `ResultReader` and `QueueClient`
/// read results. All of them must be used on `loop`, and throw `ClientError`.
package struct CoordinatorClient: Sendable {
  /// The timeout of a non-streaming request. It is long because writing a large batch to disk is slow.
  package static let responseTimeout = Duration.seconds(60)
  /// The idle timeout of a stream that has heartbeats. After this long without data, the coordinator is considered
  /// lost.
  package static let streamIdleTimeout = Duration.seconds(10)

  let http: HTTPClient
  /// Sends the health checks, which would time out if they had to wait for a connection.
  let probeHTTP: HTTPClient
  /// The coordinators' URLs, and what all requests have learned about them.
  package let group: CoordinatorGroup
  package let credentials: ClientCredentials
  package var outages: OutageTimer

  package init(
    _ http: HTTPClient, _ group: CoordinatorGroup, credentials: ClientCredentials = ClientCredentials(),
    outages: OutageTimer = OutageTimer(), probeHTTP: HTTPClient? = nil
  ) {
    self.http = http
    self.probeHTTP = probeHTTP ?? http
    self.group = group
    self.credentials = credentials
    self.outages = outages
  }

  package var loop: EventLoop { http.loop }
  /// Whether the coordinator runs inside this process.
  package var isInProcess: Bool { http.configuration.isInProcess }

  /// Creates a request whose `url` is only a path. `CoordinatorCall` later adds a coordinator's address and the
  /// credentials.
  ///
  /// - Parameter path: the path, including any query string.
  package func request(
    _ path: String, method: String = "GET", headers: HTTPHeaders = [:], body: HTTPClientRequest.Body = .none
  ) -> HTTPClientRequest {
    var request = HTTPClientRequest(path, method: method, headers: headers, body: body)
    request.timeout = Self.responseTimeout
    return request
  }

  package func request(_ path: String, method: String, json: JSONValue) -> HTTPClientRequest {
    request(path, method: method, headers: ["Content-Type": "application/json"], body: .bytes(Array(json.bytes)))
  }

  /// Generates an idempotency key. A request that creates something needs one so that `Failover` can safely resend it.
  package static func newIdempotencyKey(prefix: String) -> String {
    var random = SystemRandomNumberGenerator()
    return "\(prefix)-\(UUIDv7(at: WallClock.now, using: &random).text)"
  }

  /// - Parameter once: whether to throw instead of resending a request that may have arrived. For non-idempotent
  ///   requests that cannot have an idempotency key.
  /// - Returns: a 2xx response.
  package func send(_ request: HTTPClientRequest, once: Bool = false) async throws(ClientError)
    -> CoordinatorCall.Response
  {
    var failover = Failover(request, self)
    failover.sendsOnce = once
    return try await failover.run { await $0.fetch() }
  }

  /// Fetches a JSON document that is cheap to serve. It uses a short idle timeout and so is retried sooner, because
  /// health checks through a proxy cannot detect a frozen coordinator.
  package func poll<Value>(_ path: String, as convert: (JSONValue) -> Value?) async throws(ClientError) -> Value {
    var request = request(path)
    request.idleTimeout = Self.streamIdleTimeout
    return try read(await send(request), as: convert)
  }

  package func json(_ response: CoordinatorCall.Response) throws(ClientError) -> JSONValue {
    try read(response) { $0 }
  }

  /// - Parameter convert: converts the JSON body, and returns nil if it is not a coordinator's.
  package func read<Value>(_ response: CoordinatorCall.Response, as convert: (JSONValue) -> Value?) throws(ClientError)
    -> Value
  {
    guard let value = (try? JSONValue.parse(response.body)).flatMap(convert) else {
      throw .notACoordinator(group.preferred)
    }
    return value
  }

  /// Streams the body of a response to `onChunk`, until the body ends or `onChunk` returns false. The stream fails
  /// after `idleTimeout` without data. If the coordinator rejects the request, `onChunk` is never called.
  package func follow(
    _ path: String, idleTimeout: Duration?, valve: StreamValve? = nil, while onChunk: @escaping ([UInt8]) -> Bool
  ) async throws(ClientError) {
    var request = request(path)
    request.timeout = nil
    request.idleTimeout = idleTimeout
    var failover = Failover(request, self)
    _ = try await failover.run { call throws(ClientError) in try await call.stream(valve: valve, onChunk) }
  }

  /// Records that `url` served a request, which ends any outage.
  func recordActive(_ url: CoordinatorURL) {
    group.recordActive(url)
    outages.endOutage()
  }
}
