import Clockwork

/// Deadlines of queries, rounded up to ticks so that many share one wake-up. Entries are never cancelled: the owner
/// ignores those that are stale.
struct QueryTimers {
  private static let tick: Int64 = 25_000_000

  /// Sorted by time.
  private var buckets: [(due: Instant, queries: [QueryID])] = []

  var next: Instant? { buckets.first?.due }

  mutating func insert(_ query: QueryID, at deadline: Instant) {
    let due = Instant(nanoseconds: (deadline.nanoseconds + Self.tick - 1) / Self.tick * Self.tick)
    let index = buckets.firstIndex { $0.due >= due } ?? buckets.count
    if index == buckets.count || buckets[index].due != due { buckets.insert((due, []), at: index) }
    buckets[index].queries.append(query)
  }

  /// The earliest tick's queries, if it is due.
  mutating func popDue(at now: Instant) -> [QueryID] {
    guard let next, next <= now else { return [] }
    return buckets.removeFirst().queries
  }
}
