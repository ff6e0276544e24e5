import Clockwork
import Loop

/// The addresses of one origin. After their TTL they stay in use while they are refreshed in the background.
struct AddressCache {
  enum Status { case usable, needsRefresh, missing }

  /// Empty for an IPv6 literal with a zone, which only libcurl dials.
  private(set) var all: [SocketAddress] = []
  /// Counts changes of `all`; 0 for a literal.
  private(set) var generation = 0
  private var refreshAt = Instant.zero
  private var usableUntil = Instant.zero

  init() {}

  init(literal: [SocketAddress]) { (all, refreshAt, usableUntil) = (literal, .distantFuture, .distantFuture) }

  /// After `needsRefresh`, the caller starts a lookup and reports its end with `store` or `refreshDidFail`.
  mutating func status(at now: Instant) -> Status {
    guard now < usableUntil else { return .missing }
    guard now >= refreshAt else { return .usable }
    refreshAt = .distantFuture
    return .needsRefresh
  }

  mutating func store(_ addresses: [SocketAddress], ttl: Duration, at now: Instant) {
    if addresses != all { (all, generation) = (addresses, generation + 1) }
    (refreshAt, usableUntil) = (now + ttl, now + ttl + ClientLimits.staleAddresses)
  }

  mutating func refreshDidFail(at now: Instant) { refreshAt = now + ClientLimits.refreshRetry }
}
