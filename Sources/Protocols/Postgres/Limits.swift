/// Every bound of the PostgreSQL client in one place.
package enum PostgresLimits {
  /// A backend message other than a row. It is also all that an unauthenticated server can make the client buffer.
  static let messageBytes = 1 << 20
  /// All rows of one result, and all parameters of one request.
  static let payloadBytes = 256 << 20
  /// Charged against `payloadBytes` for each row and each column, so that empty ones are bounded too.
  static let rowOverheadBytes = 96
  static let columnOverheadBytes = 24
  /// The protocol counts a statement's parameters in 16 bits.
  static let parameters = 65_535
  /// Later warnings of a request are dropped.
  static let warnings = 16
  /// Characters kept of each field of an error or notice.
  static let noticeCharacters = 1000
  /// PostgreSQL's default is 4,096. A million take about a third of a second.
  static let scramIterations = 1_000_000
  static let hosts = 16
  /// Requests that wait for one connection.
  package static let queuedRequests = 4096
  /// The least share of a request's timeout that each host gets to connect; libpq has the same minimum.
  package static let leastConnectTime = Duration.seconds(2)
}
