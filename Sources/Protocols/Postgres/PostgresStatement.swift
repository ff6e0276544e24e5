/// The value of a statement parameter. No type is sent with it: the server infers the type from the SQL. Where that is
/// ambiguous, the SQL needs a cast, such as `$1::bigint`.
package enum PostgresValue: Sendable {
  case null
  case text(String)
  case integer(Int)
  /// A value sent in PostgreSQL's binary format, typically a `bytea`. The value is the concatenation of the slices.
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
