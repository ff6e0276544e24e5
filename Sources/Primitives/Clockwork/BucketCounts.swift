/// The counters of a histogram. Its owner decides which values belong in which bucket.
///
/// Counts of parts add up to exactly the counts of the whole.
package struct BucketCounts: Sendable, Equatable {
  /// Up to the highest bucket in use.
  private var counts: [UInt64] = []
  package private(set) var total: UInt64 = 0

  package init() {}

  package subscript(bucket: Int) -> UInt64 { bucket < counts.count ? counts[bucket] : 0 }

  /// The buckets that are not empty, ascending.
  package var filled: [(bucket: Int, count: UInt64)] {
    counts.enumerated().compactMap { $0.element == 0 ? nil : ($0.offset, $0.element) }
  }

  package mutating func add(_ count: UInt64 = 1, to bucket: Int) {
    guard count > 0 else { return }
    if bucket >= counts.count { counts += repeatElement(0, count: bucket + 1 - counts.count) }
    counts[bucket] += count
    total += count
  }

  package mutating func merge(_ other: BucketCounts) {
    // Highest first, so that the array grows once.
    for bucket in other.counts.indices.reversed() { add(other.counts[bucket], to: bucket) }
  }

  /// The position, from 1, of the value that at least `part` (0 to 1) of all values do not exceed.
  package func rank(of part: Double) -> UInt64 {
    max(1, UInt64(exactly: (min(1, max(0, part)) * Double(total)).rounded(.up)) ?? total)
  }

  /// Nil if there are fewer values.
  package func bucket(atRank rank: UInt64) -> Int? {
    var seen: UInt64 = 0
    return counts.firstIndex { count in
      seen += count
      return seen >= rank
    }
  }
}
