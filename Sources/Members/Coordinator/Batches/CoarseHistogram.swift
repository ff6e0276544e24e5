import Batch
import Clockwork

/// A coarse histogram of durations, with eight buckets per doubling from 64 µs to four minutes. Histograms can be
/// merged without loss.
struct CoarseHistogram {
  /// 22 doublings of eight buckets each.
  static let bucketCount = 176
  private static let minMicroseconds: UInt64 = 64

  private var counts = BucketCounts()

  var count: Int { Int(counts.total) }

  /// Converts a `Histogram` bucket to a bucket of this type. Durations out of range go to the first or the last bucket.
  ///
  /// - Parameter fine: a bucket of a `Histogram` of microseconds, which has eight buckets for each one here. Its first
  ///   64 buckets (eight here) cover durations below 64 µs, and are skipped.
  static func bucket(ofFine fine: Int) -> Int { max(0, min(bucketCount - 1, fine >> 3 - 8)) }

  static func bucket(of duration: Duration) -> Int {
    bucket(ofFine: Histogram.bucket(of: UInt64(max(0, duration.inNanoseconds / 1_000))))
  }

  /// - Parameter bucket: a value that `bucket(ofFine:)` returned.
  mutating func record(inBucket bucket: Int) { counts.add(to: bucket) }

  mutating func add(_ others: ArraySlice<UInt32>) {
    for (bucket, number) in others.enumerated() { counts.add(UInt64(number), to: bucket) }
  }

  mutating func add(_ others: CoarseHistogram) { counts.merge(others.counts) }

  /// The midpoint, in milliseconds, of the bucket that contains the quantile. Nil if the histogram is empty.
  func quantile(_ fraction: Double) -> Double? { bucket(at: fraction).map(Self.midpoint) }

  /// The bucket that contains the quantile. Nil if the histogram is empty.
  func bucket(at fraction: Double) -> Int? { counts.bucket(atRank: counts.rank(of: fraction)) }

  /// The midpoint of a bucket, in milliseconds.
  static func midpoint(of bucket: Int) -> Double {
    // The bucket's lower bound in microseconds. The result adds half a bucket, which is a sixteenth of the doubling,
    // and is rounded to 0.01 ms.
    let low = Double(minMicroseconds << UInt64(bucket / 8)) * (1 + Double(bucket % 8) / 8)
    return ((low + Double(minMicroseconds << UInt64(bucket / 8)) / 16) / 10).rounded() / 100
  }
}
