import JSON
package import Pagination

/// How one result gives several rows.
package enum ResultSplit: Equatable, Sendable {
  /// `--rows`
  case elements(PagePointer)
  /// `--each`, with its selector. `results` does not know that.
  case items(String?)
}

/// Finds the rows in the values of successful results, and notices what they may lack.
protocol RowFinder {
  /// An array on one line; nil for a value that is no page of rows.
  ///
  /// - Parameter name: of the task, for a message.
  mutating func rows(in value: JSONValue, members: [String: JSONValue], of name: String) -> JSONValue?

  /// See `PageReader.Page.shared`.
  func shared(by rows: JSONValue, members: [String: JSONValue]) -> JSONValue

  /// Whether a result had nothing where the user expects rows.
  var hasResultWithoutRows: Bool { get }
  var warnings: [(code: String, text: String)] { get }
  /// Messages about the rows that do not count as warnings.
  var notes: [String] { get }
}
