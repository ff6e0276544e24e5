import HTTP

/// The fixed limits, sizes and intervals of `HTTPClient`.
package enum ClientLimits {
  // MARK: Messages

  /// The maximum size of a response's status line and headers, interim (1xx) responses included.
  static let headBytes = 256 << 10
  /// The parser limits of the HTTP/1.1 engine, which relays a response that exceeds them to libcurl.
  static let message: HTTPLimits = {
    var limits = HTTPLimits()
    limits.headerBlockBytes = headBytes
    limits.headerFields = 1024
    return limits
  }()
  /// The maximum number of Digest challenges that a request responds to while the server reports a stale nonce.
  static let maxDigestChallenges = 3
  /// How long requests to a host go through libcurl after that host sent a content coding that only libcurl decodes.
  static let unsupportedEncodingTTL: Duration = .seconds(60)

  // MARK: Response bodies

  /// The largest body that `fetch` collects when its request sets no limit.
  package static let collectedBytes = 64 << 20
  /// The maximum capacity reserved for a body before it arrives, and the typical compression ratio of a page, which is
  /// used to estimate the decompressed size.
  static let reservedBytes = 256 << 10
  static let compressionRatio = 6
  /// The maximum number of bytes of an unwanted body that are read and discarded to keep the connection reusable.
  static let drainedBytes = 64 << 10
  /// A body is charged to the memory budget in steps of this size.
  package static let chargedBytes = 64 << 10
  static let budgetPoll: Duration = .milliseconds(20)
  static let maxResumesPerIteration = 32
  /// A body that has not grown by `chargedBytes` for this long counts as stalled, and its exemption from `BodyThrottle`
  /// passes to a paused body.
  static let bodyStall: Duration = .milliseconds(100)

  // MARK: Request bodies

  /// The largest body that is copied into libcurl and sent with the head. libcurl reads larger bodies in chunks.
  static let copiedBodyBytes = 64 << 10
  /// The high and low watermarks of an upload's queue.
  static let uploadCongestedBytes = 256 << 10
  static let uploadDrainedBytes = 64 << 10
  static let uploadChunkBytes = 64 << 10
  /// A smaller request leaves with TCP's initial window (RFC 6928), so it counts as delivered once it is written.
  static let initialWindowBytes = 14_600
  /// The range of intervals for polling whether the peer has acknowledged a request body. The kernel has no event for
  /// TCP acknowledgments, so they are polled with backoff.
  static let deliveryPolls = Duration.milliseconds(1)...Duration.milliseconds(50)

  // MARK: Hosts

  /// The number of cached origins beyond which unused ones are evicted, and the number of candidates examined in each
  /// eviction pass.
  static let origins = 4096
  static let originsSwept = 6
  /// How long addresses stay in use after their TTL while they cannot be refreshed (RFC 8767).
  static let staleAddressLifetime: Duration = .seconds(600)
  static let refreshRetry: Duration = .seconds(2)
  /// How long a DNS lookup waits for a free file descriptor.
  static let lookupDescriptorWait: Duration = .seconds(60)

  // MARK: Connections

  /// The maximum number of concurrent dials to a host that has accepted no connection yet. Each dial that completes
  /// allows one more.
  static let initialDials = (plain: 8, tls: 2)
  /// The maximum number of concurrent TLS handshakes.
  static let handshakes = 256
  /// The number of concurrent TLS handshakes that may saturate a CPU, which makes every host look slow.
  static let busyHandshakes = 8
  /// How long a request may wait for a busy connection instead of dialing a new one: `reuseWaitPerRequest` times the
  /// event loop's peak number of requests, capped at `maxReuseWait`.
  static let reuseWaitPerRequest = (plain: Duration.microseconds(300), tls: Duration.milliseconds(3))
  static let maxReuseWait: Duration = .seconds(5)
  /// Once a pool has served this many responses per connection, it may dial another one regardless of the expected
  /// wait.
  static let responsesPerDial = (plain: 16, tls: 64)
  /// A dial that takes longer than this stops counting toward the limits above, so that dead hosts do not block others.
  static let slowDial: Duration = .milliseconds(500)
  /// The delay before retrying a dial when the process is out of file descriptors or local ports.
  static let socketRetry: Duration = .milliseconds(50)
  static let idleTimeout: Duration = .seconds(90)
  /// The maximum number of idle connections closed in one iteration of the event loop, because each sends a TLS alert.
  static let maxClosesPerIteration = 256
  /// A connection younger than this is reused even if DNS no longer lists its address, because many hosts rotate their
  /// records.
  static let addressGrace: Duration = .seconds(5)
  static let congestionPoll: Duration = .milliseconds(5)
  /// How long pools grow cautiously after congestion, which tends to recur.
  static let congestionCooldown: Duration = .seconds(1)
  /// Once congestion ends, each poll starts one more request than the previous poll, up to this number. Otherwise the
  /// responses on all connections would arrive at once.
  static let startsPerPoll = 256

  // MARK: TLS and libcurl

  /// How long a CA file is assumed to be unchanged.
  static let caFileTTL: Duration = .seconds(60)
  /// The maximum number of cached TLS contexts. Each combination of CAs and client certificate needs its own.
  static let tlsContexts = 64
  /// The maximum number of TLS session tickets kept per pool.
  static let tickets = 16
  /// The maximum number of libcurl easy handles pooled for later requests. Each holds a few kilobytes.
  static let pooledHandles = 1024
  /// libcurl's idle connections are limited to `maxConnections` divided by this number, because libcurl has no call to
  /// close an idle connection on demand.
  static let curlIdleDivisor = 8
  /// The age beyond which libcurl does not reuse a connection, so that it picks up a changed DNS record.
  static let curlConnectionSeconds = 120
  /// The number of leading bytes kept from the body of an error response.
  package static let sampledBytes = 4 << 10
}
