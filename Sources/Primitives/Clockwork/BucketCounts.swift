/// The bucket counts of a histogram. The caller maps values to buckets.
///
/// Merging is exact: the merged counts equal those of recording all values in one histogram.
package struct BucketCounts: Sendable, Equatable {
  /// The count of each bucket, up to the highest one in use.
  private var counts: [UInt64] = []
  package private(set) var total: UInt64 = 0

  package init() {}

  package subscript(bucket: Int) -> UInt64 { bucket < counts.count ? counts[bucket] : 0 }

  /// The non-empty buckets, in ascending order.
  package var nonEmptyBuckets: [(bucket: Int, count: UInt64)] {
    counts.enumerated().compactMap { $0.element == 0 ? nil : ($0.offset, $0.element) }
  }

  package mutating func add(_ count: UInt64 = 1, to bucket: Int) {
    guard count > 0 else { return }
    if bucket >= counts.count { counts += repeatElement(0, count: bucket + 1 - counts.count) }
    counts[bucket] += count
    total += count
  }

  package mutating func merge(_ other: BucketCounts) {
    // Start with the highest bucket, so that the array grows only once.
    for bucket in other.counts.indices.reversed() { add(other.counts[bucket], to: bucket) }
  }

  /// Returns the 1-based position, among all recorded values in ascending order, of the value at `quantile` (0 to 1).
  /// It uses the nearest-rank method: with 200 values, the quantile 0.5 has rank 100.
  package func rank(of quantile: Double) -> UInt64 {
    max(1, UInt64(exactly: (min(1, max(0, quantile)) * Double(total)).rounded(.up)) ?? total)
  }

  /// Returns the bucket that holds the value with the given 1-based rank, or nil if `rank` is greater than `total`.
  package func bucket(atRank rank: UInt64) -> Int? {
    var cumulative: UInt64 = 0
    return counts.firstIndex { count in
      cumulative += count
      return cumulative >= rank
    }
  }
}
