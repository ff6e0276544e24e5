import Batch
import Clockwork

/// Counts the last minute's failures by error code and HTTP status. Memory use does not depend on the number of hosts
/// or batches, because only the majority host and batch of each cause are tracked.
struct FailureRates {
  struct Rate {
    /// The cause of the failures. It includes a host only if most of them occurred there.
    let source: ErrorSource
    let count: Int
    /// The batch or queue that had most of the failures, if there is one.
    let batch: BatchLabel?
  }

  /// A Boyer-Moore majority vote, which finds the most common key in constant memory.
  private struct Vote<Key: Equatable, Value> {
    /// The current candidate. `value` is what is reported if the candidate wins.
    var key: Key?
    var value: Value?
    /// The candidate's votes minus the votes against it.
    var lead = 0

    /// Merges in votes that were cast later. Votes for different candidates cancel each other out.
    mutating func add(_ later: Vote) {
      let agrees = later.key == key
      lead += agrees ? later.lead : -later.lead
      // Adopt the other candidate if it has overtaken this one, or to get a newer value for the same key.
      guard lead < 0 || agrees && later.lead > 0 else { return }
      self = Vote(key: later.key, value: later.value, lead: abs(lead))
    }

    /// The candidate's value, if its lead alone exceeds half of the `count` votes.
    func winner(of count: Int) -> Value? { lead * 2 > count ? value : nil }
  }

  private struct Votes {
    var count = 0
    var host = Vote<String, String>()
    var batch = Vote<UUIDv7, BatchLabel>()

    mutating func add(_ later: Votes) {
      count += later.count
      host.add(later.host)
      batch.add(later.batch)
    }
  }

  private static let maxCauses = 200
  private static let sweepInterval: Duration = .seconds(5)

  private var causes: [ErrorSource: RecentSlots<Votes>] = [:]
  private var sweptAt = Instant.zero

  mutating func record(_ source: ErrorSource, of batch: BatchLabel?, at now: Instant) {
    let cause = source.withoutHost
    if causes[cause] == nil {
      // When the table is full, remove the causes that had no failure in the last minute, at most once per
      // `sweepInterval`. If it is still full, this failure is not counted.
      if causes.count >= Self.maxCauses, now - sweptAt >= Self.sweepInterval {
        causes = causes.filter { Self.sum($0.value, at: now).count > 0 }
        sweptAt = now
      }
      guard causes.count < Self.maxCauses else { return }
      // Twelve time slots of five seconds cover one minute.
      causes[cause] = RecentSlots(12, of: Votes())
    }
    // All batches of one queue have the same `owner`, so they vote together.
    let votes = Votes(
      count: 1, host: Vote(key: source.host, value: source.host, lead: 1),
      batch: Vote(key: batch?.owner, value: batch, lead: 1))
    causes[cause]?.update(at: now) { $0.add(votes) }
  }

  func sources(moreFrequentThan threshold: Int, at now: Instant) -> [Rate] {
    causes.compactMap { cause, slots in
      let votes = Self.sum(slots, at: now)
      guard votes.count > threshold else { return nil }
      let source = ErrorSource(code: cause.code, host: votes.host.winner(of: votes.count), httpStatus: cause.httpStatus)
      return Rate(source: source, count: votes.count, batch: votes.batch.winner(of: votes.count))
    }
  }

  private static func sum(_ slots: RecentSlots<Votes>, at now: Instant) -> Votes {
    slots.list(at: now).reduce(into: Votes()) { $0.add($1) }
  }
}
