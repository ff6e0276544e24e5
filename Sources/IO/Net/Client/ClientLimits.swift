import HTTP

/// Every bound of the client.
package enum ClientLimits {
  // MARK: Messages

  /// A status line and its headers, interim responses included.
  static let headBytes = 256 << 10
  /// For the HTTP/1.1 engine, which relays a response that exceeds them to libcurl.
  static let message: HTTPLimits = {
    var limits = HTTPLimits()
    limits.headerBlockBytes = headBytes
    limits.headerFields = 1024
    return limits
  }()
  /// Digest challenges that are replied to when the server calls the nonce stale.
  static let digestChallenges = 3
  /// How long libcurl carries the requests to a host that sent an encoding which only libcurl decodes.
  static let foreignEncodingTTL: Duration = .seconds(60)

  // MARK: Response bodies

  /// The largest body that `fetch` collects when its request sets no limit.
  package static let collectedBytes = 64 << 20
  /// The most that is allocated for a body before it arrives, and the usual ratio for a compressed page.
  static let reservedBytes = 256 << 10
  static let compressionRatio = 6
  /// So much of an unwanted body is read to keep its connection.
  static let drainedBytes = 64 << 10
  /// A body is charged to the memory budget in steps of this size.
  package static let chargedBytes = 64 << 10
  static let budgetPoll: Duration = .milliseconds(20)
  static let resumedPerTurn = 32
  /// A body that has not grown by a step for this long no longer holds up the paused ones.
  static let bodyStall: Duration = .milliseconds(100)

  // MARK: Request bodies

  /// libcurl gets a copy of a body up to this size and sends it with the head; it reads larger ones in pieces.
  static let copiedBodyBytes = 64 << 10
  /// The high and low watermarks of an upload's queue.
  static let uploadCongestedBytes = 256 << 10
  static let uploadDrainedBytes = 64 << 10
  static let uploadPiece = 64 << 10
  /// A smaller request leaves with TCP's initial window (RFC 6928), so it counts as delivered once it is written.
  static let initialWindowBytes = 14_600
  /// The kernel has no event for acknowledgements, so they are polled with backoff.
  static let deliveryPolls = Duration.milliseconds(1)...Duration.milliseconds(50)

  // MARK: Hosts

  /// Beyond this number, unused origins are evicted. Each request examines so many.
  static let origins = 4096
  static let originsSwept = 6
  /// How long addresses stay in use after their TTL while they cannot be refreshed (RFC 8767).
  static let staleAddresses: Duration = .seconds(600)
  static let refreshRetry: Duration = .seconds(2)
  /// How long a lookup waits for a free descriptor.
  static let lookupDescriptorWait: Duration = .seconds(60)

  // MARK: Connections

  /// Concurrent dials to a host that has accepted no connection yet. Each dial that completes allows one more.
  static let initialDials = (plain: 8, tls: 2)
  /// Concurrent TLS handshakes.
  static let handshakes = 256
  /// So many may saturate a CPU, which makes every host look slow.
  static let busyHandshakes = 8
  /// How long a request may wait for a busy connection instead of a new one: so long for each request that the loop
  /// has, and at most so long.
  static let reuseWaitPerRequest = (plain: Duration.microseconds(300), tls: Duration.milliseconds(3))
  static let longestReuseWait: Duration = .seconds(5)
  /// A pool may grow regardless once its connections have served so many responses each.
  static let responsesPerDial = (plain: 16, tls: 64)
  /// A dial that takes longer stops counting toward these bounds, so that dead hosts block no others.
  static let slowDial: Duration = .milliseconds(500)
  /// The pause before the next try when the process is out of descriptors or ports.
  static let socketRetry: Duration = .milliseconds(50)
  static let idleTimeout: Duration = .seconds(90)
  /// Idle connections that are closed in one turn: each sends a TLS alert.
  static let closedPerTurn = 256
  /// A younger connection is reused even if DNS no longer lists its address, because many hosts rotate their records.
  static let addressGrace: Duration = .seconds(5)
  static let congestionPoll: Duration = .milliseconds(5)
  /// Congestion comes in waves, and pools grow cautiously for this long after one.
  static let congestionMemory: Duration = .seconds(1)
  /// Once congestion ends, each poll starts one request more than the previous one, up to this number. Otherwise the
  /// responses of all connections would arrive at once.
  static let startsPerPoll = 256

  // MARK: TLS and libcurl

  /// How long a CA file is assumed to be unchanged.
  static let authoritiesFresh: Duration = .seconds(60)
  /// Cached TLS contexts; each combination of CAs and client certificate needs its own.
  static let tlsContexts = 64
  /// Session tickets per pool.
  static let tickets = 16
  /// Easy handles that are kept for later requests; each holds a few kilobytes.
  static let pooledHandles = 1024
  /// libcurl cannot be told to close an idle connection, so it may keep only this fraction of the client's limit.
  static let curlIdleDivisor = 8
  /// libcurl reuses no older connection, so that it follows a changed address.
  static let curlConnectionSeconds = 120
  /// What is kept of the body of an error response.
  package static let sampledBytes = 4 << 10
}
