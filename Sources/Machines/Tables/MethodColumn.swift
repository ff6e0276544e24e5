import JSON

/// Rejects a row whose `method` column names an HTTP method that the task template would ignore. Otherwise the row's
/// URL would be fetched with GET, and the intended request would appear to have succeeded.
struct MethodColumn: Sendable {
  private static let name = "method"
  /// The HTTP methods that reject a row. Other values, such as `card`, are ordinary data.
  private static let methods: Set = ["POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"]

  /// The index of the `method` column; nil for JSON rows, whose cells are looked up by name.
  private let index: Int?
  /// The column that holds the URLs, for the error message.
  private let urlColumn: String

  /// Returns nil if no row can have a method, because the file is not JSON and has no `method` column.
  init?(_ source: borrowing RowSource, urlColumn: String) {
    index = try? source.columns.index(of: RowPlaceholder(Self.name))
    self.urlColumn = urlColumn
    if index == nil, source.kind != .rows { return nil }
  }

  func check(_ source: borrowing RowSource) throws(TableError) {
    let text =
      if let index { Heading.normalized(source.cell(index)) } else {
        source.value.cell(Self.name, number: nil)?.string ?? ""
      }
    guard !text.isEmpty, Self.methods.contains(text.uppercased()) else { return }
    throw TableError(
      .content,
      "the row's method \(text) would be ignored: to use it, pass --url '{{\(urlColumn)}}' --arg "
        + "'method={{method}}' and an --arg for any body or headers; to only fetch the URL, pass -X GET")
  }
}
