/// The value of a statement parameter. The server infers its type, so the SQL needs a cast where the type is ambiguous.
package enum PostgresValue: Sendable {
  case null
  case text(String)
  case integer(Int)
  /// A value in binary format. The slices are concatenated.
  case bytes([ArraySlice<UInt8>])
}

/// One SQL statement with the values of `$1`, `$2` and so on.
package struct PostgresStatement: Sendable {
  package let sql: String
  package let parameters: [PostgresValue]

  package init(_ sql: String, _ parameters: [PostgresValue] = []) {
    self.sql = sql
    self.parameters = parameters
  }
}
