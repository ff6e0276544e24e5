/// The outcome of a committed transaction.
package struct PostgresResult: Sendable, Equatable {
  /// The rows returned by the last statement.
  package var rows: [PostgresRow]
  /// The texts of the WARNING notices from all statements and the commit, up to `PostgresLimits.maxWarnings`.
  package var warnings: [String]

  package init(rows: [PostgresRow] = [], warnings: [String] = []) {
    self.rows = rows
    self.warnings = warnings
  }
}

/// A result row in binary format. The caller must know each column's type. Accessors return nil for NULL and for a
/// missing column.
package struct PostgresRow: Sendable, Equatable {
  /// The body of the DataRow message.
  private let body: [UInt8]
  /// The byte range of each column's value in `body`, or nil for NULL.
  private let columns: [Range<Int>?]

  init(body: [UInt8], columns: [Range<Int>?]) {
    self.body = body
    self.columns = columns
  }

  /// Returns the value of an `int2`, `int4` or `int8` column. It cannot decode `numeric`, which SQL's `sum` may return,
  /// so a query must cast such a value to an integer type.
  package func integer(_ column: Int) -> Int? {
    guard let bytes = bytes(column), [2, 4, 8].contains(bytes.count) else { return nil }
    // The value is big-endian two's complement. If its sign bit is set, starting from -1 sign-extends it.
    return bytes.reduce(bytes[bytes.startIndex] < 0x80 ? 0 : -1) { $0 << 8 | Int($1) }
  }

  package func text(_ column: Int) -> String? { bytes(column).map { String(decoding: $0, as: UTF8.self) } }

  /// Returns the column's raw bytes. The slice shares the row's storage, so its indices do not start at 0.
  package func bytes(_ column: Int) -> ArraySlice<UInt8>? {
    guard columns.indices.contains(column), let range = columns[column] else { return nil }
    return body[range]
  }

  package func bool(_ column: Int) -> Bool? {
    guard let bytes = bytes(column), bytes.count == 1 else { return nil }
    return bytes.first != 0
  }

  /// The estimated memory usage of the row. The total for one result is limited to `PostgresLimits.maxPayloadBytes`.
  var memoryBytes: Int {
    body.count + PostgresLimits.rowOverheadBytes + columns.count * PostgresLimits.columnOverheadBytes
  }
}
