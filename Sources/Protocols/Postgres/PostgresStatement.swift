/// A parameter. Its type is left to the server to infer, so the SQL casts where that is ambiguous.
package enum PostgresValue: Sendable {
  case null
  case text(String)
  case integer(Int)
  /// Sent in binary format, concatenated.
  case bytes([ArraySlice<UInt8>])
}

/// One SQL statement with the values of `$1`, `$2` and so on.
package struct PostgresStatement: Sendable {
  package let sql: String
  package let parameters: [PostgresValue]

  package init(_ sql: String, _ parameters: [PostgresValue] = []) { (self.sql, self.parameters) = (sql, parameters) }
}
