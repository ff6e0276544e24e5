/// The settings that apply to all requests of one `HTTPClient`. The client has two engines (HTTP implementations): a
/// built-in one for HTTP/1.1, and libcurl.
package struct HTTPClientConfiguration: Sendable {
  /// The maximum number of in-flight requests to one host and port. Further requests are queued.
  package var maxConnectionsPerHost = 256
  /// Extra per-host slots, each for one in-flight request, that this client may borrow beyond `maxConnectionsPerHost`.
  /// They are the remainder when a per-host limit is divided among several clients. For example, a limit of 3 gives
  /// each of 2 clients one slot of its own, and leaves one to share.
  package var sharedSlots: SharedSlots?
  /// The maximum number of in-flight requests to all hosts together. Further requests are queued, and their hosts are
  /// served round-robin. Idle keep-alive connections count toward this limit too, but are closed when a new connection
  /// needs the capacity.
  package var maxConnections = 10_000
  /// The memory budget for response bodies that are being collected in memory, shared with other clients. If nil, only
  /// each request's own size limit applies.
  package var bodyBudget: BodyBudget?
  /// Whether a request may wait for a busy connection to become free instead of opening a new one. This improves
  /// throughput at the cost of latency.
  package var prefersReuse = false
  /// A callback that reports whether the consumer of the responses has fallen behind (backpressure). While it returns
  /// true, the built-in HTTP/1.1 engine starts no queued requests.
  package var isCongested: (@Sendable () -> Bool)?
  /// The default `User-Agent`, sent if the request sets none. If nil, no default is sent.
  package var userAgent: String? = "ignareo"
  /// The choice of HTTP implementations that perform the requests.
  package enum Engines: Sendable, CaseIterable {
    /// libcurl handles every request.
    case libcurl
    /// The built-in HTTP/1.1 engine handles the common case, and libcurl the rest.
    case both
  }

  /// The engines that may perform requests. Tests and benchmarks set `libcurl` to run requests through libcurl that the
  /// built-in engine would normally handle.
  package var engines = Engines.both
  /// The path of a PEM bundle of trusted CA certificates; nil if there is no bundle.
  package var caFile = CAFileCache.systemBundlePath

  /// The SSRF protection that restricts where requests may go.
  package var targetGuard = TargetGuard()

  /// Whether cleartext HTTP/1.1 requests go to a listener in this process, over a Unix domain socket, instead of to the
  /// URL's host. See `SocketAddress.inProcess`.
  package var isInProcess = false

  package init() {}
}
