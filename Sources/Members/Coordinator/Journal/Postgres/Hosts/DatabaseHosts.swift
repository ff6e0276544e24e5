import Clockwork
import Loop
import Net
import Postgres

/// Keeps all of a coordinator's connections on one database host, when the PostgreSQL URL lists several. After a
/// database failover, both the former primary and the promoted replica may be writable, and using the wrong one would
/// abandon commits. So this class runs a survey, which reads the journal's state from every host, and lets `HostChoice`
/// select one. A host's timeline is a number that PostgreSQL increases when it promotes a replica.
///
/// Guarded by: the loop's thread.
final class DatabaseHosts: @unchecked Sendable {
  /// The selected host. Nil before the first selection, and for a URL with one host.
  private(set) var current: PostgresURL.Host?
  /// The other writable hosts.
  private(set) var conflicts: [PostgresURL.Host: HostChoice.Conflict] = [:]

  private let url: PostgresURL
  private let journal: String
  private let loop: EventLoop
  /// One client for each host. Empty if the URL has only one host.
  private var surveyClients: [PostgresURL.Host: PostgresClient] = [:]
  /// The host with the newest timeline. It is used until the first selection.
  private var promoted: PostgresURL.Host?
  /// This coordinator's local copy of the journal. Nil until `protect` is called.
  private var cache: JournalCache?
  private var log = Log.silent
  private var reviewTimer: LoopTimer?

  init(_ url: PostgresURL, journal: String, on loop: EventLoop) throws(PostgresError) {
    self.url = url
    self.journal = journal
    self.loop = loop
    guard case let hosts = Set(url.hosts), hosts.count > 1 else { return }
    for host in hosts { surveyClients[host] = try PostgresClient(url.restricted(to: host), on: loop) }
  }

  /// Creates a client that connects to the selected host. The caller must close it.
  func makeClient() throws(PostgresError) -> PostgresClient {
    let client = try PostgresClient(url, on: loop)
    client.pinnedHost = { [weak self] in self?.current ?? self?.promoted }
    return client
  }

  /// Makes later selections prefer hosts that have all the commits in `cache` (the local copy of the journal), and
  /// starts logging other writable hosts.
  func protect(_ cache: JournalCache, log: Log) {
    self.cache = cache
    self.log = log
    // An operator who lists one host has chosen it, whatever its timeline.
    if surveyClients.isEmpty { cache.timeline = nil } else { scheduleReview() }
  }

  func close() {
    reviewTimer?.cancel()
    for client in surveyClients.values { client.close() }
  }

  /// Picks the host with the newest timeline. A new journal has no commits by which to compare hosts, and must not be
  /// created on a former primary.
  func preferPromotedHost() async {
    var latest: Timeline?
    for host in url.hosts {
      let rows = try? await surveyClients[host]?.execute([HostReport.serverQuery], timeout: DatabaseLimits.timeout).rows
      guard let timeline = rows?.first?.text(1).flatMap(Timeline.init) else { continue }
      if latest == nil || timeline.succeeds(latest) {
        promoted = host
        latest = timeline
      }
    }
  }

  /// Compares the hosts, and switches to the best one. After a failure, the caller must not write.
  func select(_ completion: @escaping (PostgresError?) -> Void) {
    guard !surveyClients.isEmpty else { return completion(nil) }
    let position = cache?.latest
    HostSurvey(surveyClients, journal: journal, on: loop) { [self] report in
      // A report ends the survey early if a host was selected before, and the reporting host has all of the cache's
      // commits and is not on an older timeline.
      current != nil && report.head.contains(position) && cache?.timeline?.succeeds(report.timeline) != true
    } completion: { [self] in
      completion(switchHost(after: $0, position))
    }.start()
  }

  func select() async throws(PostgresError) {
    let failure = await withUnsafeContinuation { continuation in select { continuation.resume(returning: $0) } }
    if let failure { throw failure }
  }

  /// Switches to the best host of a survey. Returns an error if no host may be used.
  private func switchHost(after outcomes: HostSurvey.Outcomes, _ position: CachePosition?) -> PostgresError? {
    // A locked table or a rejected password is not a reason to switch hosts. The caller's own request reports that
    // error.
    if let current, case .failure(let error)? = outcomes[current], !error.isHostFailure { return nil }
    guard let choice = choice(among: outcomes) else {
      return PostgresError(
        combining: url.hosts.compactMap { if case .failure(let error)? = outcomes[$0] { error } else { nil } })
    }
    do throws(HostChoice.Refusal) {
      let chosen = try choice.decide(cache: position, timeline: cache?.timeline)
      if current != chosen.host { log.info("database_selected", ["host": "\(chosen.host)"]) }
      current = chosen.host
      cache?.timeline = chosen.timeline
      reportConflicts(choice)
      return nil
    } catch {
      if case .diverged(let first, let second) = error {
        conflicts = [first.host: .diverged]
        // The two hosts each have commits that the other lacks. If `second` was promoted to replace `first`, and this
        // coordinator is not using `first`, remember the newer timeline. `first` is then still rejected while `second`
        // is down.
        if second.wasPromoted(after: first), current != first.host { cache?.timeline = second.timeline }
      }
      return .journal(error.text)
    }
  }

  private func choice(among outcomes: HostSurvey.Outcomes) -> HostChoice? {
    HostChoice(among: url.hosts.compactMap { try? outcomes[$0]?.get() }, current: current)
  }

  /// Schedules the periodic check for other writable hosts. The check never switches hosts, because one slow response
  /// must not move working coordinators off their database.
  private func scheduleReview() {
    reviewTimer = loop.schedule(after: DatabaseLimits.hostReviewInterval) { [weak self] in
      guard let self else { return }
      scheduleReview()
      HostSurvey(surveyClients, journal: journal, on: loop, isSufficient: { _ in false }) { [self] in
        if let choice = self.choice(among: $0) { self.reportConflicts(choice) }
      }.start()
    }
  }

  private func reportConflicts(_ choice: HostChoice) {
    guard let current, let found = choice.conflicts(with: current) else { return }
    let remark = choice.isFormerPrimary(current) ? ", which is a former primary: do not rewind it" : ""
    for (host, conflict) in found where conflicts[host] != conflict {
      let fields: Log.Fields = [
        "host": "\(host)", "history": conflict.rawValue, "effect": "this coordinator stays on \(current)\(remark)",
        "way_out": "only one host may be writable; back up the other, and make it a replica or stop it",
      ]
      if conflict == .diverged { log.error("second_primary", fields) } else { log.warning("second_primary", fields) }
    }
    conflicts = found
  }
}
