import Clockwork
import Loop
import Net
import Postgres

/// Reads a journal's row (its head) from all database hosts in parallel. The callbacks of pending requests retain this
/// object, so the caller does not have to.
///
/// Guarded by: the loop's thread.
final class HostSurvey: @unchecked Sendable {
  typealias Outcomes = [PostgresURL.Host: Result<HostReport, PostgresError>]

  /// A no-op write that fails on a read-only server. A server can become read-only while its connections stay open.
  private static let requireWritable = PostgresStatement("UPDATE ignareo_journals SET seq = seq WHERE false")

  private let clients: [PostgresURL.Host: PostgresClient]
  private let journal: String
  private let loop: EventLoop
  private let isSufficient: (HostReport) -> Bool
  private var completion: ((Outcomes) -> Void)?
  private var outcomes: Outcomes = [:]

  /// - Parameter isSufficient: returns whether a report is good enough to act on. The other hosts then have only
  ///   `DatabaseLimits.surveyGrace` to respond, so that a dead host does not delay every failover by a full timeout.
  init(
    _ clients: [PostgresURL.Host: PostgresClient], journal: String, on loop: EventLoop,
    isSufficient: @escaping (HostReport) -> Bool, completion: @escaping (Outcomes) -> Void
  ) {
    self.clients = clients
    self.journal = journal
    self.loop = loop
    self.isSufficient = isSufficient
    self.completion = completion
  }

  func start() { for host in clients.keys { query(host) } }

  private func query(_ host: PostgresURL.Host) {
    guard completion != nil, let client = clients[host] else { return }
    let statements = [.limitLockWait, Self.requireWritable, JournalHead.query(name: journal)]
    client.execute(statements, timeout: DatabaseLimits.timeout) { [self] result in
      let head: JournalHead
      do throws(PostgresError) { head = try JournalHead(result.get().rows, name: journal) } catch {
        return record(.failure(error), of: host)
      }
      client.execute([HostReport.serverQuery], timeout: DatabaseLimits.timeout) { [self] result in
        if case .failure(let error) = result, error.isHostFailure { return record(.failure(error), of: host) }
        let row = try? result.get().rows.first
        let timeline = row?.text(1).flatMap(Timeline.init)
        record(.success(HostReport(host: host, head: head, startTime: row?.text(0), timeline: timeline)), of: host)
      }
    }
  }

  private func record(_ outcome: Result<HostReport, PostgresError>, of host: PostgresURL.Host) {
    outcomes[host] = outcome
    guard outcomes.count < clients.count else { return finish() }
    switch outcome {
    case .success(let report):
      if isSufficient(report) { loop.schedule(after: DatabaseLimits.surveyGrace) { [self] in finish() } }
    case .failure(let error):
      // A replica may be promoted while the survey waits for the old primary.
      if error.isReadOnly { loop.schedule(after: DatabaseLimits.surveyGrace) { [self] in query(host) } }
    }
  }

  private func finish() { completion.take()?(outcomes) }
}
