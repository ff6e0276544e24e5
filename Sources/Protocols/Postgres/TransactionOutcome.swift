/// Accumulates the result of one transaction from the backend messages that precede ReadyForQuery.
struct TransactionOutcome {
  private var remainingStatements: Int
  private var collected = PostgresResult()
  private var rowBytes = 0
  private var error: PostgresError?

  init(statements: Int) { remainingStatements = statements }

  mutating func receive(_ message: BackendMessage) throws(PostgresError) {
    switch message {
    // Only the rows of the last statement are kept.
    case .row(let row) where remainingStatements == 1:
      rowBytes += row.memoryBytes
      guard rowBytes <= PostgresLimits.maxPayloadBytes else {
        throw PostgresError(message: "a result is larger than \(PostgresLimits.maxPayloadBytes >> 20) MiB")
      }
      collected.rows.append(row)
    case .row where remainingStatements > 1, .ignored: break
    case .statementComplete where remainingStatements > 0: remainingStatements -= 1
    // An error is accepted even after the last statement has completed, because the commit can still fail.
    case .error(let notice): error = error ?? PostgresError(notice)
    case .notice(let notice):
      guard notice.severity == "WARNING", collected.warnings.count < PostgresLimits.maxWarnings else { return }
      collected.warnings.append(notice.text)
    default: throw .protocolViolation("a message is out of order")
    }
  }

  /// Returns the transaction's result, or the first error that the server reported. Call this after ReadyForQuery has
  /// arrived.
  ///
  /// - Throws: a protocol violation if the server reported no error but left a statement incomplete.
  func result() throws(PostgresError) -> Result<PostgresResult, PostgresError> {
    if let error { return .failure(error) }
    guard remainingStatements == 0 else { throw .protocolViolation("a statement got no response") }
    return .success(collected)
  }
}
