import Clockwork

/// A Prometheus histogram of durations. All instances use the same buckets, so Prometheus can aggregate them across
/// processes and compute quantiles.
package struct DurationHistogram: Sendable, Equatable {
  /// The inclusive upper bounds of the buckets. They range from the latency of a fast HTTP request to the duration of a
  /// long multi-step task.
  package static let bounds: [Duration] = [
    .milliseconds(1), .microseconds(2_500), .milliseconds(5), .milliseconds(10), .milliseconds(25), .milliseconds(50),
    .milliseconds(100), .milliseconds(250), .milliseconds(500), .seconds(1), .milliseconds(2_500), .seconds(5),
    .seconds(10), .seconds(30), .seconds(60), .seconds(300), .seconds(1_800),
  ]
  private static let boundsInNanoseconds = bounds.map(\.inNanoseconds)

  private var counts = BucketCounts()
  /// The sum of all durations. A 64-bit count of nanoseconds would be too small: 10,000 concurrent tasks add 10,000
  /// seconds every second, which would overflow it in about ten days.
  private var sum = Duration.zero

  package init() {}

  package mutating func record(_ duration: Duration) {
    let nanoseconds = duration.inNanoseconds
    var bucket = 0
    while bucket < Self.boundsInNanoseconds.count, nanoseconds > Self.boundsInNanoseconds[bucket] { bucket += 1 }
    counts.add(to: bucket)
    sum += duration
  }

  package var count: Int { Int(counts.total) }

  /// The sum of all recorded durations, in seconds.
  package var seconds: Double {
    let (seconds, attoseconds) = sum.components
    return Double(seconds) + Double(attoseconds) / 1e18
  }

  /// The buckets in ascending order, each with its upper bound in seconds and its non-cumulative count. The last bound
  /// is infinity.
  var buckets: [(bound: Double, count: Int)] {
    (Self.bounds.map(\.inSeconds) + [.infinity]).enumerated().map { ($1, Int(counts[$0])) }
  }
}
