/// The error from a failed PostgreSQL request.
///
/// An error does not always mean a rollback. The transaction may have committed if `sqlState` is nil, starts with 08 (a
/// connection pooler lost its server connection), or starts with 57P (the server shut down).
package struct PostgresError: Error, Sendable, Equatable, CustomStringConvertible {
  /// The server's SQLSTATE code. It is nil for a transport, TLS or protocol error, and for a timeout.
  package var sqlState: String?
  /// The human-readable cause, followed by advice on how to resolve it if there is any. `at(_:)` adds the host.
  package var message: String
  /// Whether authentication failed. Retrying cannot help until the credentials or the server's authentication rules
  /// change.
  package var isAuthenticationFailure: Bool

  package init(sqlState: String? = nil, message: String, isAuthenticationFailure: Bool = false) {
    self.sqlState = sqlState
    self.message = message
    self.isAuthenticationFailure = isAuthenticationFailure
  }

  package var description: String { message }

  /// The SQLSTATE `read_only_sql_transaction`.
  static let readOnlyState = "25006"
  /// Whether the host is a replica or has `default_transaction_read_only` on.
  package var isReadOnly: Bool { sqlState == Self.readOnlyState }

  /// Returns the error with its message prefixed by the host that it came from.
  package func at(_ host: PostgresURL.Host) -> PostgresError {
    PostgresError(
      sqlState: sqlState, message: "PostgreSQL at \(host): \(message)", isAuthenticationFailure: isAuthenticationFailure
    )
  }

  /// Combines the errors from all hosts into one, and joins their messages.
  ///
  /// The SQLSTATE comes from the first authentication failure. Without one, it comes from the first error that has a
  /// SQLSTATE, not counting read-only errors. The result is a read-only error only if every host is read-only.
  package init(combining errors: [PostgresError]) {
    let nonReadOnlyErrors = errors.filter { !$0.isReadOnly }
    let mostRelevant =
      nonReadOnlyErrors.first(where: \.isAuthenticationFailure) ?? nonReadOnlyErrors.first { $0.sqlState != nil }
      ?? nonReadOnlyErrors.first
    var messages: [String] = []
    for error in errors {
      // An error may itself be a combined one that ends in `promotionAdvice`. Strip that suffix so that it is not
      // repeated.
      let advice = "; \(Self.promotionAdvice)"
      let message = String(error.message.dropLast(error.message.hasSuffix(advice) ? advice.count : 0))
      if !messages.contains(message) { messages.append(message) }
    }
    if mostRelevant == nil { messages.append(Self.promotionAdvice) }
    self.init(
      sqlState: mostRelevant == nil ? Self.readOnlyState : mostRelevant?.sqlState,
      message: messages.joined(separator: "; "),
      isAuthenticationFailure: mostRelevant?.isAuthenticationFailure ?? false)
  }

  init(_ notice: ServerNotice) {
    // pgbouncer reports a wrong password as a protocol violation (08P01), not as `invalid_password` (28P01).
    let isPoolerAuthenticationFailure = notice.code == "08P01" && notice.message.hasSuffix("authentication failed")
    let refusesOptions = notice.message.hasPrefix("unsupported startup parameter")
    let adviceSuffix =
      (refusesOptions
      ? Self.poolerAdvice : Self.adviceBySQLState[isPoolerAuthenticationFailure ? "28P01" : notice.code]).map {
        "; \($0)"
      } ?? ""
    self.init(
      sqlState: notice.code, message: "\(notice.text) (SQLSTATE \(notice.code))\(adviceSuffix)",
      isAuthenticationFailure: notice.code.hasPrefix("28") || isPoolerAuthenticationFailure)
  }

  static func protocolViolation(_ detail: String) -> PostgresError {
    PostgresError(message: "protocol error: \(detail); check that this port belongs to PostgreSQL")
  }

  static func authentication(_ message: String) -> PostgresError {
    PostgresError(message: message, isAuthenticationFailure: true)
  }

  package static let poolerAdvice = "behind a connection pooler, replace PGOPTIONS and ?options= with ALTER ROLE … SET"
  private static let promotionAdvice = "no host is writable: add the primary to the URL, or promote a replica"
  /// The advice that is appended to a server's error message, by SQLSTATE.
  private static let adviceBySQLState = [
    "28P01": "check the user name, and the password in the URL, PGPASSWORD or the password file",
    "28000": "check the user name, sslmode and the server's pg_hba.conf",
    "3D000": "create the database, or correct its name in the URL",
    "3F000": "create the schema that search_path names, and grant the user USAGE and CREATE on it",
    "42501": "grant this privilege to the user",
    "53100": "free disk space on the database server",
    "53300": "raise the server's max_connections, or use a connection pooler",
  ]
}
