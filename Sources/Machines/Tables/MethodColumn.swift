import JSON

/// Keeps a row that describes another request from being fetched with GET, which would pass for its success.
struct MethodColumn: Sendable {
  private static let name = "method"
  /// Other values, such as `card`, are data.
  private static let methods: Set = ["POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"]

  /// Nil for rows of JSON.
  private let index: Int?
  private let urlColumn: String

  /// Nil if no row can have a method.
  init?(_ source: borrowing RowSource, urlColumn: String) {
    (index, self.urlColumn) = (try? source.columns.index(of: Place(Self.name)), urlColumn)
    if index == nil, source.kind != .rows { return nil }
  }

  func check(_ source: borrowing RowSource) throws(TableError) {
    let text =
      if let index { Heading.normal(source.cell(index)) } else {
        source.value.cell(Self.name, number: nil)?.string ?? ""
      }
    guard !text.isEmpty, Self.methods.contains(text.uppercased()) else { return }
    throw TableError(
      .content,
      "the row's method \(text) would be ignored: to use it, pass --url '{{\(urlColumn)}}' --arg "
        + "'method={{method}}' and an --arg for any body or headers; to only fetch the URL, pass -X GET")
  }
}
