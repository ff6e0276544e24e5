import Postgres

/// Decides which writable database host a coordinator uses. There are several if an old primary has started again after
/// its replica was promoted.
///
/// Hosts are compared by their PostgreSQL timelines and by each one's `head`: the journal's row, which shows its last
/// commit and whether an active coordinator holds the lease there.
struct HostChoice {
  /// How the journal on another writable host relates to the one in use.
  enum Conflict: String, CaseIterable {
    case behind
    /// It has commits that the one in use lacks.
    case diverged
  }

  /// The reason why no host was chosen. Any choice could abandon acknowledged commits, so an operator must decide.
  enum Refusal: Error {
    case onlyFormerPrimary(PostgresURL.Host)
    /// Each host has commits that the other lacks. If one was promoted to replace the other, it is the second value.
    case diverged(HostReport, HostReport)
  }

  /// One report for each server.
  private let servers: [HostReport]
  private let current: PostgresURL.Host?

  /// - Parameter current: the host that this process has used so far.
  init?(among reports: [HostReport], current: PostgresURL.Host?) {
    guard !reports.isEmpty else { return nil }
    var seen: Set<String> = []
    // Two addresses may lead to one server, which its start time reveals. Keep one report, preferably the current
    // host's.
    let ordered = reports.filter { $0.host == current } + reports.filter { $0.host != current }
    servers = ordered.filter { report in report.startTime.map { seen.insert($0).inserted } ?? true }
    self.current = current
  }

  /// - Parameters:
  ///   - cache: the position of this coordinator's local copy of the journal, before the hosts were queried.
  ///   - timeline: the timeline of the host that this coordinator used last, possibly before a restart.
  func decide(cache: CachePosition?, timeline: Timeline?) throws(Refusal) -> HostReport {
    if let timeline, servers.allSatisfy({ timeline.succeeds($0.timeline) }) {
      throw .onlyFormerPrimary(servers[0].host)
    }
    // Narrow the candidates step by step. A step that no candidate passes is skipped. First prefer hosts that have all
    // of the local copy's commits.
    var best = servers.preferring { $0.head.contains(cache) }
    // Stay on the current host while it has an active coordinator, even if a test run on a copy of the database has
    // added commits to that copy.
    best = best.preferring { $0.host == current && $0.head.isLeased }
    // Then prefer hosts that have the commits of all other candidates, and then hosts with an active coordinator.
    best = best.preferring { report in best.allSatisfy { report.head.contains($0.head) } }
    best = best.preferring(\.head.isLeased)
    // If the remaining hosts have diverged, only staying on the current host is safe.
    if let rival = best.first(where: { !best[0].head.contains($0.head) }) {
      guard best[0].host == current else {
        throw best[0].wasPromoted(after: rival) ? .diverged(rival, best[0]) : .diverged(best[0], rival)
      }
      best = [best[0]]
    }
    // Among equals, prefer a host that no other has replaced by promotion.
    let chosen = best.preferring { report in !best.contains { $0.wasPromoted(after: report) } }[0]
    // A coordinator that has missed the database failover must not become a second active one on the old primary. So if
    // a promoted host has commits that the chosen one lacks, refuse to switch to the chosen one. Also refuse to stay
    // there if only the promoted host has an active coordinator.
    let successor = servers.first { $0.wasPromoted(after: chosen) && !chosen.head.contains($0.head) }
    if let successor, chosen.host != current || successor.head.isLeased && !chosen.head.isLeased {
      throw .diverged(chosen, successor)
    }
    return chosen
  }

  func isFormerPrimary(_ host: PostgresURL.Host) -> Bool {
    servers.contains { own in own.host == host && servers.contains { $0.wasPromoted(after: own) } }
  }

  /// How each other host relates to `host`; nil if `host` has not responded.
  func conflicts(with host: PostgresURL.Host) -> [PostgresURL.Host: Conflict]? {
    guard let own = servers.first(where: { $0.host == host }) else { return nil }
    return servers.filter { $0.host != host }.reduce(into: [:]) {
      $0[$1.host] = own.head.contains($1.head) ? .behind : .diverged
    }
  }
}

extension HostChoice.Refusal {
  var text: String {
    switch self {
    case .onlyFormerPrimary(let host):
      "the only writable database host, \(host), is a former primary and may lack acknowledged commits; start the "
        + "promoted one. If that is lost for good, restart every coordinator with only \(host) in --journal"
    case .diverged(let first, let second):
      "the database hosts \(first.host) and \(second.host) are both writable, and each has commits that the other lacks"
        + (second.wasPromoted(after: first) ? " (\(first.host) is the former primary)" : "")
        + "; back up the one that you give up, and stop it"
    }
  }
}

extension [HostReport] {
  /// The matching reports, or all if none matches.
  fileprivate func preferring(_ matches: (HostReport) -> Bool) -> [HostReport] {
    let matching = filter(matches)
    return matching.isEmpty ? self : matching
  }
}
