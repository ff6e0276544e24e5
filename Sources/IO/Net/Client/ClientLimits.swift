import HTTP

/// The fixed limits, sizes and intervals of `HTTPClient`. The client runs each request on one of two engines: its
/// built-in HTTP/1.1 implementation or libcurl.
package enum ClientLimits {
  /// How much of a URL an error message quotes.
  static let quotedURLBytes = 200
  // MARK: Messages

  /// The maximum size of a response's status line and headers, interim (1xx) responses included.
  static let maxHeadBytes = 256 << 10
  /// The parser limits of the built-in HTTP/1.1 engine. A response head that exceeds them is handed over to libcurl's
  /// parser.
  static let parserLimits: HTTPLimits = {
    var limits = HTTPLimits()
    limits.maxHeaderBlockBytes = maxHeadBytes
    limits.maxHeaderFields = 1024
    return limits
  }()
  /// The maximum total number of Digest authentication challenges that one request replies to. A challenge after the
  /// first gets a reply only if it reports a stale nonce.
  static let maxDigestChallenges = 3
  /// How long requests to a host go through libcurl after that host sent a content coding that only libcurl decodes.
  static let unsupportedEncodingTTL: Duration = .seconds(60)

  // MARK: Response bodies

  /// The maximum size of a body that `HTTPClient.fetch` collects in memory if its request sets no limit.
  package static let defaultMaxBodyBytes = 64 << 20
  /// The maximum buffer capacity that is allocated for a body before it arrives.
  static let maxPreallocatedBytes = 256 << 10
  /// The typical compression ratio of a web page, used to estimate the decompressed size of a body.
  static let compressionRatio = 6
  /// The maximum number of bytes of an unwanted body that are read and discarded to keep the connection reusable.
  static let maxDrainedBytes = 64 << 10
  /// The number of bytes by which a body must grow before the growth is charged to the memory budget (`BodyBudget`, the
  /// limit on the memory that all response bodies together may occupy).
  package static let budgetStepBytes = 64 << 10
  /// The interval at which a full memory budget is checked again while downloads are paused.
  static let budgetPollInterval: Duration = .milliseconds(20)
  /// The maximum number of paused downloads that are resumed in one iteration of the event loop.
  static let maxResumesPerIteration = 32
  /// How long a download may go without growing by `budgetStepBytes` before it counts as stalled. While the memory
  /// budget is full, `BodyThrottle` lets only one download run, and resumes another if that one stalls.
  static let bodyStallTimeout: Duration = .milliseconds(100)

  // MARK: Request bodies

  /// The size of the largest request body that is copied into libcurl and sent with the head. libcurl reads larger
  /// bodies in chunks.
  static let maxCopiedBodyBytes = 64 << 10
  /// The high watermark of an upload's queue, above which the writer should wait.
  static let uploadHighWatermark = 256 << 10
  /// The low watermark of an upload's queue, at which a waiting writer is notified.
  static let uploadLowWatermark = 64 << 10
  /// The maximum number of bytes per write to the connection, for an upload whose bytes the caller queues.
  static let uploadChunkBytes = 64 << 10
  /// The size of TCP's initial congestion window (RFC 6928). A request up to this size is transmitted without waiting
  /// for an acknowledgment, so it counts as delivered as soon as it is written.
  static let initialWindowBytes = 14_600
  /// The minimum and maximum interval for polling whether the peer has acknowledged a request body. Polling is needed
  /// because the kernel has no event for TCP acknowledgments. The interval doubles after each poll.
  static let deliveryPollIntervals = Duration.milliseconds(1)...Duration.milliseconds(50)

  // MARK: Hosts

  /// The number of cached origins beyond which unused ones are evicted. An `Origin` is the client's state for one host
  /// and port, such as its addresses and connection pools.
  static let maxCachedOrigins = 4096
  /// The maximum number of cached origins that are examined in each eviction pass.
  static let maxOriginsPerSweep = 6
  /// How long cached addresses stay in use after their TTL has expired, if DNS refreshes keep failing (RFC 8767).
  static let staleAddressLifetime: Duration = .seconds(600)
  /// The delay before retrying a failed DNS refresh.
  static let refreshRetryDelay: Duration = .seconds(2)
  /// How long a DNS lookup waits for a free file descriptor.
  static let lookupDescriptorWait: Duration = .seconds(60)

  // MARK: Connections

  /// The initial limit on a connection pool's concurrent dials (connection attempts). Each successful dial raises the
  /// limit by one.
  static let initialDials = (plain: 8, tls: 2)
  /// The maximum number of concurrent TLS handshakes.
  static let maxConcurrentHandshakes = 256
  /// The number of concurrent TLS handshakes at which the CPU is presumed saturated. Measured latencies then reflect
  /// the local load rather than the speed of the hosts.
  static let busyHandshakeThreshold = 8
  /// How long a request may wait for a busy connection instead of dialing a new one, per request in flight. For
  /// example, with a recent peak of 100 concurrent requests on the event loop, a plain HTTP request may wait 30 ms.
  static let reuseWaitPerRequest = (plain: Duration.microseconds(300), tls: Duration.milliseconds(3))
  /// The upper bound on the wait that is computed from `reuseWaitPerRequest`.
  static let maxReuseWait: Duration = .seconds(5)
  /// Once a connection pool has received this many responses per connection on average, it may dial another connection
  /// without waiting for a busy one to become free.
  static let responsesPerDial = (plain: 16, tls: 64)
  /// A dial that takes longer than this stops counting toward the limits on concurrent dials and handshakes, so that
  /// dead hosts do not block others.
  static let slowDialThreshold: Duration = .milliseconds(500)
  /// The delay before retrying a dial when the process is out of file descriptors or local ports.
  static let socketRetryDelay: Duration = .milliseconds(50)
  /// How long an idle keep-alive connection stays open.
  static let idleTimeout: Duration = .seconds(90)
  /// The maximum number of idle connections closed in one iteration of the event loop. Closing a TLS connection sends
  /// an alert, so closing many at once would stall the loop.
  static let maxClosesPerIteration = 256
  /// A connection younger than this is reused even if DNS no longer lists its address, because many hosts rotate their
  /// records.
  static let addressGracePeriod: Duration = .seconds(5)
  /// The interval at which `HTTPClientConfiguration.isCongested` is polled while requests are held back because the
  /// consumer of the responses has fallen behind.
  static let congestionPollInterval: Duration = .milliseconds(5)
  /// How long connection pools stay slower to dial after requests were last held back by
  /// `HTTPClientConfiguration.isCongested`, because congestion tends to recur.
  static let congestionCooldown: Duration = .seconds(1)
  /// The maximum number of held-back requests that start per `congestionPollInterval`. Once congestion ends, each poll
  /// starts one more request than the previous poll did, up to this number. If all requests started at once, their
  /// responses would arrive at once too, and cause congestion again.
  static let maxStartsPerPoll = 256

  // MARK: TLS and libcurl

  /// How long a cached TLS context is used before its CA file is checked for changes.
  static let caFileTTL: Duration = .seconds(60)
  /// The maximum number of cached TLS contexts. Each combination of CAs and client certificate needs its own.
  static let maxTLSContexts = 64
  /// The maximum number of TLS session tickets kept per pool.
  static let maxSessionTickets = 16
  /// The maximum number of libcurl easy handles pooled for later requests. Each holds a few kilobytes.
  static let maxPooledHandles = 1024
  /// The limit on libcurl's idle connections is `HTTPClientConfiguration.maxConnections` divided by this number. The
  /// limit is kept low because libcurl has no call to close an idle connection when its file descriptor is needed.
  static let curlIdleDivisor = 8
  /// The age beyond which libcurl does not reuse a connection, so that requests eventually follow a changed DNS record.
  static let curlMaxConnectionAgeSeconds = 120
  /// The number of leading bytes kept from the body of an error response.
  package static let bodyPrefixBytes = 4 << 10
}
