/// The limits of the PostgreSQL client.
package enum PostgresLimits {
  /// The maximum body size of a server message other than DataRow. A row that arrives before authentication is
  /// rejected, so this also limits how much an unauthenticated server can make the client buffer.
  static let maxMessageBytes = 1 << 20
  /// The maximum size of one request (its statements and parameters). The same limit applies separately to the rows of
  /// one result.
  static let maxPayloadBytes = 256 << 20
  /// The overhead counted against `maxPayloadBytes` for each row, so that the number of empty rows is limited too.
  static let rowOverheadBytes = 96
  /// The overhead counted against `maxPayloadBytes` for each column of each row.
  static let columnOverheadBytes = 24
  /// The maximum number of parameters per statement. The protocol encodes the count in 16 bits.
  static let maxParameters = 65_535
  /// The maximum number of warnings kept per request. Further warnings are dropped.
  static let maxWarnings = 16
  /// The number of characters that each field of an error or notice is truncated to.
  static let maxNoticeCharacters = 1000
  /// The maximum SCRAM iteration count that a server may request. PostgreSQL's default is 4,096. A million iterations
  /// take about a third of a second of CPU time.
  static let maxSCRAMIterations = 1_000_000
  /// The maximum number of hosts in a connection URL.
  static let maxHosts = 16
  /// The maximum number of requests queued for one connection.
  package static let maxQueuedRequests = 4096
  /// The minimum connect timeout per host. A request's remaining time is divided among the hosts that are left to try,
  /// but a host's share is never less than this. libpq has the same minimum.
  package static let minConnectTimeout = Duration.seconds(2)
}
