import Clockwork

/// A histogram with log-linear buckets, 64 per power of two, so that a quantile has a relative error of at most 0.8%.
/// Merging histograms loses no precision.
///
/// Modeled on HdrHistogram (Gil Tene). Values are unsigned integers, and the maximum is tracked exactly.
package struct Histogram: Sendable, Equatable {
  /// The number of bits that select one of the 64 buckets within a power of two.
  private static let subBits = 6
  private static let subBuckets = 1 << subBits

  private var counts = BucketCounts()
  package private(set) var maximum: UInt64 = 0

  package init() {}

  /// Restores a saved histogram. Ignores buckets that are out of range or that would overflow the total count.
  package init(buckets saved: [(bucket: Int, count: UInt64)], maximum: UInt64) {
    for (bucket, number) in saved where (0..<Self.bucketLimit).contains(bucket) && number <= UInt64.max - count {
      counts.add(number, to: bucket)
    }
    self.maximum = maximum
  }

  private static let bucketLimit = bucket(of: .max) + 1

  /// The non-empty buckets in ascending order, in the form that `init(buckets:maximum:)` takes.
  package var nonEmptyBuckets: [(bucket: Int, count: UInt64)] { counts.nonEmptyBuckets }

  package var count: UInt64 { counts.total }

  /// - Returns: the value's bucket, so that a caller that keeps other counts by bucket need not compute it again.
  @discardableResult
  package mutating func record(_ value: UInt64) -> Int {
    let bucket = Self.bucket(of: value)
    counts.add(to: bucket)
    maximum = max(maximum, value)
    return bucket
  }

  package mutating func merge(_ other: Histogram) {
    counts.merge(other.counts)
    maximum = max(maximum, other.maximum)
  }

  /// The value at the given quantile (0 to 1), or nil if the histogram is empty.
  package func quantile(_ fraction: Double) -> UInt64? {
    guard count > 0 else { return nil }
    let rank = counts.rank(of: fraction)
    guard rank < count, let bucket = counts.bucket(atRank: rank) else { return maximum }
    return min(Self.middle(of: bucket), maximum)
  }

  /// Each value below 64 has its own bucket. For larger values, the position of the leading one bit and the six bits
  /// after it select the bucket.
  package static func bucket(of value: UInt64) -> Int {
    guard value >= UInt64(subBuckets) else { return Int(value) }
    let exponent = 63 - value.leadingZeroBitCount
    let sub = Int(value >> UInt64(exponent - subBits)) & (subBuckets - 1)
    return (exponent - subBits + 1) * subBuckets + sub
  }

  /// The value at the midpoint of the bucket's range.
  private static func middle(of bucket: Int) -> UInt64 {
    guard bucket >= subBuckets else { return UInt64(bucket) }
    let shift = UInt64(bucket / subBuckets - 1)
    let low = UInt64(subBuckets + bucket % subBuckets) << shift
    return low + (1 << shift) / 2
  }
}
