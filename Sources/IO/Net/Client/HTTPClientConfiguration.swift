/// The settings that apply to all requests of one `HTTPClient`.
package struct HTTPClientConfiguration: Sendable {
  /// The maximum number of in-flight requests to one host and port. Further requests are queued.
  package var maxConnectionsPerHost = 256
  /// The slots left over when a per-host limit is divided evenly among several clients, which share them.
  package var sharedSlots: SharedSlots?
  /// The maximum number of in-flight requests in total, and of keep-alive connections. Further requests are queued, and
  /// their hosts are served round-robin.
  package var maxConnections = 10_000
  /// The memory budget for bodies that are being collected, shared with other clients. If nil, only each request's own
  /// size limit applies.
  package var bodyBudget: BodyBudget?
  /// Whether requests may wait for busy connections to save dials: good for throughput, bad for latency.
  package var prefersReuse = false
  /// Backpressure from the consumer of the responses: while it returns true, requests wait for a connection.
  package var isCongested: (@Sendable () -> Bool)?
  /// The default `User-Agent`, sent if the request sets none. If nil, no default is sent.
  package var userAgent: String? = "ignareo"
  package enum Engines: Sendable, CaseIterable {
    /// libcurl handles every request.
    case libcurl
    /// The built-in HTTP/1.1 engine handles the common case, and libcurl the rest.
    case both
  }

  /// The engines in use. Tests and benchmarks change this to run each engine separately.
  package var engines = Engines.both
  /// The path of a PEM bundle of trusted CA certificates; nil if there is no bundle.
  package var caFile = CAFileCache.system

  /// The SSRF protection that restricts where requests may go. If nil, all targets are allowed.
  package var targetGuard: TargetGuard?

  /// Whether cleartext HTTP/1.1 requests go to this process's own listeners. See `SocketAddress.inProcess`.
  package var isInProcess = false

  package init() {}
}
