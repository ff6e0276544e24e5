import Postgres

/// The state of one writable database host: the journal's row there (`head`), and the identity of the server.
struct HostReport {
  /// Reads the server's start time and timeline. The query fails on managed services that hide the write-ahead log, so
  /// their hosts are compared by their journals alone.
  static let serverQuery = PostgresStatement(
    """
    SELECT pg_postmaster_start_time()::text, system_identifier || ' ' || left(pg_walfile_name(pg_current_wal_lsn()), 8)
    FROM pg_control_system()
    """)

  let host: PostgresURL.Host
  let head: JournalHead
  /// The server's start time, used to recognize two addresses or poolers that lead to the same server.
  var startTime: String?
  var timeline: Timeline?

  func wasPromoted(after other: HostReport) -> Bool { timeline?.succeeds(other.timeline) ?? false }
}

/// A PostgreSQL timeline. PostgreSQL begins a new one, with a higher number, whenever a replica is promoted.
struct Timeline: Sendable, Equatable {
  /// The system identifier, which a server shares with its physical replicas.
  private let system: Substring
  private let number: Int

  /// Parses the system identifier and the hexadecimal timeline number, separated by whitespace.
  init?(_ text: String) {
    let words = text.split(whereSeparator: \.isWhitespace)
    guard words.count == 2, let number = Int(words[1], radix: 16) else { return nil }
    system = words[0]
    self.number = number
  }

  var text: String { "\(system) \(String(number, radix: 16))\n" }

  /// Whether this is a later timeline of the same database system.
  func succeeds(_ other: Timeline?) -> Bool { other.map { system == $0.system && number > $0.number } ?? false }
}
