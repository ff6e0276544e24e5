import Batch
import Clockwork

/// How often something took how long, in few buckets: eight for each doubling, from 64 µs to four minutes. Those of
/// parts add up to exactly those of the whole.
struct RoughTimes {
  static let bucketCount = 176
  private static let shortest: UInt64 = 64

  private var counts = BucketCounts()

  var count: Int { Int(counts.total) }

  /// What is shorter or longer than all buckets belongs to the first or the last one.
  ///
  /// - Parameter fine: the bucket of a `Histogram` of microseconds: that has eight for each one here.
  static func bucket(ofFine fine: Int) -> Int { max(0, min(bucketCount - 1, fine >> 3 - 8)) }

  static func bucket(of duration: Duration) -> Int {
    bucket(ofFine: Histogram.bucket(of: UInt64(max(0, duration.inNanoseconds / 1_000))))
  }

  /// - Parameter bucket: as `bucket(ofFine:)` says.
  mutating func record(inBucket bucket: Int) { counts.add(to: bucket) }

  mutating func add(_ others: ArraySlice<UInt32>) {
    for (bucket, number) in others.enumerated() { counts.add(UInt64(number), to: bucket) }
  }

  mutating func add(_ others: RoughTimes) { counts.merge(others.counts) }

  /// In milliseconds, the middle of the bucket in which it lies; nil where there is none.
  func quantile(_ part: Double) -> Double? { bucket(at: part).map(Self.middle) }

  /// The bucket itself.
  func bucket(at part: Double) -> Int? { counts.bucket(atRank: counts.rank(of: part)) }

  /// In milliseconds.
  static func middle(of bucket: Int) -> Double {
    let low = Double(shortest << UInt64(bucket / 8)) * (1 + Double(bucket % 8) / 8)
    return ((low + Double(shortest << UInt64(bucket / 8)) / 16) / 10).rounded() / 100
  }
}
