import Clockwork
import Loop

/// Tracks recent authentication failures per client address, to delay the responses with exponential backoff. Requests
/// with a valid token are never delayed, even from the same address.
struct FailedCalls {
  private struct Entry {
    var count = 0
    var latest: Instant
  }

  /// The number of failures that are not delayed, to allow for typing mistakes.
  private static let free = 3
  private static let firstPause: Duration = .milliseconds(100)
  private static let longestPause: Duration = .seconds(5)
  private static let remembered: Duration = .seconds(600)
  private static let most = 4_096

  private var entries: [[UInt8]: Entry] = [:]

  /// Records a failure.
  ///
  /// - Returns: the delay before responding, and the address's failure count if this failure should be logged.
  mutating func note(_ address: SocketAddress, at now: Instant) -> (pause: Duration, told: Int?) {
    let key = address.network
    if entries[key] == nil, entries.count >= Self.most {
      entries = entries.filter { now - $0.value.latest < Self.remembered }
      // The table is full, so all untracked addresses get the maximum delay.
      if entries.count >= Self.most { return (Self.longestPause, nil) }
    }
    var entry = entries[key] ?? Entry(latest: now)
    if now - entry.latest >= Self.remembered { entry = Entry(latest: now) }
    entry.count += 1
    entry.latest = now
    // Log only when the count is a power of two.
    let isTold = entry.count & (entry.count - 1) == 0
    entries[key] = entry
    guard entry.count > Self.free else { return (.zero, isTold ? entry.count : nil) }
    let doublings = min(entry.count - Self.free - 1, 6)
    return (min(Self.firstPause * (1 << doublings), Self.longestPause), isTold ? entry.count : nil)
  }
}

extension SocketAddress {
  /// The key for per-client limits: the IPv4 address, or the /64 prefix for IPv6, because one IPv6 client can use any
  /// address in its subnet.
  var network: [UInt8] { isIPv6 ? Array(ipBytes.prefix(8)) : ipBytes }
}
