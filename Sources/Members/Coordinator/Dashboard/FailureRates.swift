import Batch
import Clockwork

/// The last minute's failures by code and HTTP status. Its size does not depend on the number of hosts.
struct FailureRates {
  private static let mostCauses = 200
  private static let sweepEvery: Duration = .seconds(5)

  /// A count, with a Boyer-Moore majority vote on the host.
  private struct Votes {
    var count = 0
    var host: String?
    var lead = 0

    mutating func add(_ other: Votes) {
      count += other.count
      lead += other.host == host ? other.lead : -other.lead
      if lead < 0 { (host, lead) = (other.host, -lead) }
    }
  }

  private var causes: [ErrorSource: RecentSlots<Votes>] = [:]
  private var sweptAt = Instant.zero

  mutating func note(_ source: ErrorSource, at now: Instant) {
    let cause = source.withoutHost
    if causes[cause] == nil {
      if causes.count >= Self.mostCauses, now - sweptAt >= Self.sweepEvery {
        causes = causes.filter { Self.sum($0.value, at: now).count > 0 }
        sweptAt = now
      }
      guard causes.count < Self.mostCauses else { return }
      causes[cause] = RecentSlots(12, of: Votes())
    }
    causes[cause]?.update(at: now) { $0.add(Votes(count: 1, host: source.host, lead: 1)) }
  }

  /// A source names a host only if most of its failures occurred there.
  func sources(moreFrequentThan threshold: Int, at now: Instant) -> [(source: ErrorSource, count: Int)] {
    causes.compactMap { cause, slots in
      let votes = Self.sum(slots, at: now)
      guard votes.count > threshold else { return nil }
      let host = votes.lead * 2 > votes.count ? votes.host : nil
      return (ErrorSource(code: cause.code, host: host, httpStatus: cause.httpStatus), votes.count)
    }
  }

  private static func sum(_ slots: RecentSlots<Votes>, at now: Instant) -> Votes {
    slots.list(at: now).reduce(into: Votes()) { $0.add($1) }
  }
}
