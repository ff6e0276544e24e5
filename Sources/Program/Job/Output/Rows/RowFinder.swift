import JSON
package import Pagination

/// How one result gives several rows.
package enum ResultSplit: Equatable, Sendable {
  /// `--rows`: the array elements at a JSON pointer.
  case elements(PagePointer)
  /// `--each`: the elements that a selector matches. The selector is nil in the `results` command, which does not know
  /// it.
  case items(String?)
}

/// Finds the output rows in the values of successful results, and warns if rows may be missing.
protocol RowFinder {
  /// Returns the rows as a JSON array on one line; nil if the value contains no rows.
  ///
  /// - Parameters:
  ///   - members: the members of `value`, already parsed.
  ///   - name: the task's name, for messages.
  mutating func rows(in value: JSONValue, members: [String: JSONValue], of name: String) -> JSONValue?

  /// Returns an object with the members to add to each of these rows, such as the page's URL, or null.
  func sharedMembers(by rows: JSONValue, members: [String: JSONValue]) -> JSONValue

  /// Whether a result had nothing where the user expects rows.
  var hasResultWithoutRows: Bool { get }
  var warnings: [(code: String, text: String)] { get }
  /// Messages about the rows that do not count as warnings.
  var notes: [String] { get }
}
