import Postgres

/// The journal on one writable database host.
struct HostReport {
  /// Fails on services that hide the write-ahead log. Their hosts are compared by their journals alone.
  static let serverQuery = PostgresStatement(
    """
    SELECT pg_postmaster_start_time()::text, system_identifier || ' ' || left(pg_walfile_name(pg_current_wal_lsn()), 8)
    FROM pg_control_system()
    """)

  let host: PostgresURL.Host
  let head: JournalHead
  /// Equal for two addresses or poolers of one server.
  var startTime: String?
  var timeline: Timeline?

  func wasPromoted(after other: HostReport) -> Bool { timeline?.succeeds(other.timeline) ?? false }
}

/// PostgreSQL begins a new timeline whenever a replica is promoted.
struct Timeline: Sendable, Equatable {
  /// The system identifier, which a server shares with its physical replicas.
  private let system: Substring
  private let number: Int

  init?(_ text: String) {
    let words = text.split(whereSeparator: \.isWhitespace)
    guard words.count == 2, let number = Int(words[1], radix: 16) else { return nil }
    (system, self.number) = (words[0], number)
  }

  var text: String { "\(system) \(String(number, radix: 16))\n" }

  func succeeds(_ other: Timeline?) -> Bool { other.map { system == $0.system && number > $0.number } ?? false }
}
