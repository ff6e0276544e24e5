import Clockwork

/// The deadlines of DNS queries, rounded up to 25 ms ticks so that many queries share one wakeup. A deadline cannot be
/// canceled, so `popDue` may return a query that has already completed. The caller, `QueryMachine`, ignores such
/// queries.
struct QueryTimers {
  /// The length of a tick, in nanoseconds.
  private static let tick: Int64 = 25_000_000

  /// The queries grouped by their rounded deadline, earliest first.
  private var buckets: [(due: Instant, queries: [QueryID])] = []

  var next: Instant? { buckets.first?.due }

  mutating func insert(_ query: QueryID, at deadline: Instant) {
    let due = Instant(nanoseconds: (deadline.nanoseconds + Self.tick - 1) / Self.tick * Self.tick)
    let index = buckets.firstIndex { $0.due >= due } ?? buckets.count
    if index == buckets.count || buckets[index].due != due { buckets.insert((due, []), at: index) }
    buckets[index].queries.append(query)
  }

  /// Removes and returns the queries in the earliest bucket, if that bucket is due.
  mutating func popDue(at now: Instant) -> [QueryID] {
    guard let next, next <= now else { return [] }
    return buckets.removeFirst().queries
  }
}
