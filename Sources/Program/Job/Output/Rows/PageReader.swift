import Clockwork
package import JSON
import Messages

/// Splits results into the output rows of `--rows` or `--each`, and keeps track of the results that have failed. A page
/// is the rows of one result, and a listing is a series of pages fetched by pagination (`next`).
package struct PageReader {
  package struct Page {
    /// The rows, as a JSON array on one line.
    package let rows: JSONValue
    /// An object with the members that the output adds to each row, or null.
    var shared: JSONValue
    var meta: JSONValue?
    /// Identifies the page's listing; nil for a task without `next`.
    let listing: String?
    /// Whether this is the last page of its listing.
    let isLast: Bool
  }

  private static let maxShownFailures = 5
  private static let maxMessageLength = 500

  private var finder: any RowFinder
  private var failed = 0
  private var failures: [String] = []

  package init(_ source: ResultSplit, isCrawl: Bool) {
    finder =
      switch source {
      case .elements(let pointer): ElementFinder(at: pointer)
      case .items: ItemFinder(isCrawl: isCrawl)
      }
  }

  /// Returns nil if the result has failed or contains no rows.
  package mutating func page(of result: JSONValue) -> Page? {
    let members = result.fields
    guard members["status"]?.isString("ok") == true else {
      recordFailure(members)
      return nil
    }
    let value = members["value"] ?? .null
    // Skip a stored failure that a rerun has turned into a success with a warning. It has no value.
    if value.isNull, members["warnings"] != nil { return nil }
    let fields = value.fields
    guard let rows = finder.rows(in: value, members: fields, of: Self.name(members)) else { return nil }
    return Page(
      rows: rows, shared: finder.sharedMembers(by: rows, members: fields), meta: members["meta"],
      listing: fields["listing"]?.string, isLast: fields["page_end"] != nil)
  }

  var hasResultWithoutRows: Bool { finder.hasResultWithoutRows }
  package var warnings: [(code: String, text: String)] { finder.warnings }

  var remarks: [String] {
    var remarks: [String] = []
    if failed > 0 {
      remarks.append("the rows are incomplete: \(failed.counted("page")) failed")
      remarks += failures + (failed > failures.count ? ["  and \((failed - failures.count).grouped) more"] : [])
    }
    return finder.notes + warnings.map(\.text) + remarks.map(\.printable)
  }

  private mutating func recordFailure(_ result: [String: JSONValue]) {
    failed += 1
    guard failures.count < Self.maxShownFailures else { return }
    let message = result["error"]?["message"]?.string ?? result["status"]?.string ?? ""
    failures.append("  \(Self.name(result)): \(CheckFailure.shortened(message, to: Self.maxMessageLength))")
  }

  private static func name(_ result: [String: JSONValue]) -> String {
    result["id"]?.string ?? "task \(result["index"]?.int ?? 0)"
  }
}
