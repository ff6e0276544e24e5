import Clockwork
import Loop

/// Tracks recent authentication failures per client address, and computes how long to delay the response to each
/// failure (exponential backoff). Requests with a valid token are never delayed, even from an address with failures.
struct AuthenticationThrottle {
  private struct Entry {
    var count = 0
    var lastFailure: Instant
  }

  /// The number of failures that are not delayed, to allow for typing mistakes.
  private static let undelayedFailures = 3
  private static let initialDelay: Duration = .milliseconds(100)
  private static let maxDelay: Duration = .seconds(5)
  /// The time after an address's last failure at which its failures are forgotten.
  private static let retention: Duration = .seconds(600)
  private static let maxEntries = 4_096

  /// The recent failures, keyed by `SocketAddress.network`.
  private var entries: [[UInt8]: Entry] = [:]

  /// Records a failure.
  ///
  /// - Returns: the delay before responding, and the address's failure count if this failure should be logged.
  mutating func recordFailure(_ address: SocketAddress, at now: Instant) -> (delay: Duration, countToLog: Int?) {
    let key = address.network
    if entries[key] == nil, entries.count >= Self.maxEntries {
      entries = entries.filter { now - $0.value.lastFailure < Self.retention }
      // The table is still full after dropping the expired entries. This address cannot be tracked, so it gets the
      // maximum delay.
      if entries.count >= Self.maxEntries { return (Self.maxDelay, nil) }
    }
    var entry = entries[key] ?? Entry(lastFailure: now)
    if now - entry.lastFailure >= Self.retention { entry = Entry(lastFailure: now) }
    entry.count += 1
    entry.lastFailure = now
    // To limit the log's volume, log only when the count is a power of two, that is, when it has a single bit set.
    let shouldLog = entry.count & (entry.count - 1) == 0
    entries[key] = entry
    guard entry.count > Self.undelayedFailures else { return (.zero, shouldLog ? entry.count : nil) }
    // Six doublings of `initialDelay` already exceed `maxDelay`. Stopping at six keeps the shift from overflowing.
    let doublings = min(entry.count - Self.undelayedFailures - 1, 6)
    return (min(Self.initialDelay * (1 << doublings), Self.maxDelay), shouldLog ? entry.count : nil)
  }
}

extension SocketAddress {
  /// The key for per-client limits: the IPv4 address, or the /64 prefix for IPv6, because one IPv6 client can use any
  /// address in its subnet.
  var network: [UInt8] { isIPv6 ? Array(ipBytes.prefix(8)) : ipBytes }
}
