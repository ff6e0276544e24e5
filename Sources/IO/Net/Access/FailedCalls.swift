import Clockwork
import Loop

/// Who has shown wrong tokens of late: each further one is answered later. Those who share an address with him and show
/// good ones wait for nothing.
struct FailedCalls {
  private struct Entry {
    var count = 0
    var latest: Instant
  }

  /// Typing mistakes.
  private static let free = 3
  private static let firstPause: Duration = .milliseconds(100)
  private static let longestPause: Duration = .seconds(5)
  private static let remembered: Duration = .seconds(600)
  private static let most = 4_096

  private var entries: [[UInt8]: Entry] = [:]

  /// - Returns: how long his answer waits, and how many there were where the log is to be told.
  mutating func note(_ address: SocketAddress, at now: Instant) -> (pause: Duration, told: Int?) {
    let key = address.network
    if entries[key] == nil, entries.count >= Self.most {
      entries = entries.filter { now - $0.value.latest < Self.remembered }
      // More of them than can be remembered are one.
      if entries.count >= Self.most { return (Self.longestPause, nil) }
    }
    var entry = entries[key] ?? Entry(latest: now)
    if now - entry.latest >= Self.remembered { entry = Entry(latest: now) }
    entry.count += 1
    entry.latest = now
    // The first, the second, the fourth, the eighth.
    let isTold = entry.count & (entry.count - 1) == 0
    entries[key] = entry
    guard entry.count > Self.free else { return (.zero, isTold ? entry.count : nil) }
    let doublings = min(entry.count - Self.free - 1, 6)
    return (min(Self.firstPause * (1 << doublings), Self.longestPause), isTold ? entry.count : nil)
  }
}

extension SocketAddress {
  /// One who may choose among many addresses has them in one network: of IPv6 that is 64 bits.
  var network: [UInt8] { isIPv6 ? Array(ipBytes.prefix(8)) : ipBytes }
}
