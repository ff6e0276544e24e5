import Clockwork
import Loop

/// The DNS addresses that the HTTP client has cached for one origin (host and port). After their TTL expires, they stay
/// in use for up to `ClientLimits.staleAddressLifetime` while they are refreshed in the background.
struct AddressCache {
  enum Status { case usable, needsRefresh, missing }

  /// The addresses. Empty before the first lookup, and for an IPv6 literal with a zone ID, such as `fe80::1%eth0`. Only
  /// libcurl can connect to such a literal.
  private(set) var all: [SocketAddress] = []
  /// The number of times that `all` has changed; always 0 for an IP literal.
  private(set) var generation = 0
  private var refreshAt = Instant.zero
  /// The time after which the addresses are too stale to use, even while a refresh is pending.
  private var usableUntil = Instant.zero

  init() {}

  init(literal: [SocketAddress]) {
    all = literal
    refreshAt = .distantFuture
    usableUntil = .distantFuture
  }

  /// Returns whether the addresses are usable, usable but due for a refresh, or missing (never resolved, or too stale).
  ///
  /// Returning `needsRefresh` marks the refresh as started, so later calls do not request it again. The caller must
  /// therefore start a lookup, and report the result with `store` or `refreshDidFail`.
  mutating func checkStatus(at now: Instant) -> Status {
    guard now < usableUntil else { return .missing }
    guard now >= refreshAt else { return .usable }
    refreshAt = .distantFuture
    return .needsRefresh
  }

  mutating func store(_ addresses: [SocketAddress], ttl: Duration, at now: Instant) {
    if addresses != all {
      all = addresses
      generation += 1
    }
    refreshAt = now + ttl
    usableUntil = now + ttl + ClientLimits.staleAddressLifetime
  }

  mutating func refreshDidFail(at now: Instant) { refreshAt = now + ClientLimits.refreshRetryDelay }
}
