import Clockwork
import HTTP

/// A cache of the formatted `Date` response header, refreshed at most once per second.
struct DateHeader {
  /// The Unix time, in seconds, that `cached` represents.
  private var second: Int64 = -1
  private var cached: [UInt8] = []

  mutating func bytes(at time: Timestamp) -> [UInt8] {
    let second = time.milliseconds / 1000
    if second != self.second {
      cached = HTTPDate.bytes(unixSeconds: second)
      self.second = second
    }
    return cached
  }
}
