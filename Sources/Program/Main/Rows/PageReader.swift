import JSON
import Pagination

/// Finds the rows of `--rows` in results, and keeps track of the results that have none.
struct PageReader {
  struct Page {
    /// An array, on one line.
    let rows: JSONValue
    let meta: JSONValue?
    /// Nil for a task without `next`.
    let listing: String?
    let isLast: Bool
  }

  private static let shownFailures = 5
  private static let longestMessage = 500

  private let pointer: PagePointer
  private var doubts = RowDoubts()
  private var failed = 0
  private var failures: [String] = []
  private var lacking = 0
  /// About the first result that lacks the pointer.
  private var hint: String?

  init(rowsAt pointer: PagePointer) { self.pointer = pointer }

  /// Nil for a result that is no page of rows.
  mutating func page(of result: JSONValue) -> Page? {
    let members = result.fields
    guard members["status"]?.isString("ok") == true else {
      recordFailure(members)
      return nil
    }
    let value = members["value"] ?? .null
    // A stored failure that a rerun has turned into a warning.
    if value.isNull, members["warnings"] != nil { return nil }
    let fields = value.fields
    let isResponse = fields["http_version"] != nil
    let hasBody = fields["json"] != nil || fields["body"] != nil
    // The value itself has the rows of other task types, and the fields of `extract`.
    let document: JSONValue? =
      if isResponse, hasBody {
        fields["json"] ?? fields["body"]?.string.flatMap { try? JSONValue.parse($0) }
      } else {
        isResponse && pointer.tokens.isEmpty ? nil : value
      }
    guard let found = document.flatMap(pointer.value) else {
      if hasBody || fields["page_end"] == nil || fields["page"]?.int == 1 {
        lacking += 1
        hint = hint ?? "\(Self.name(members)) \(Self.hint(document, wasKept: hasBody || !isResponse))"
      }
      return nil
    }
    // The writer removes the line breaks that a body may have.
    let rows = JSONValue.writing { writer in
      if found.kind == .array { writer.value(found) } else { writer.array { if !found.isNull { $0.value(found) } } }
    }
    doubts.add(rows, at: pointer, in: document ?? .null, value: fields)
    return Page(
      rows: rows, meta: members["meta"], listing: fields["listing"]?.string, isLast: fields["page_end"] != nil)
  }

  var hasMismatch: Bool { lacking > 0 }

  var warnings: [String] {
    let mismatch = hint.map {
      [Table.printable("\(Quantity.counted(lacking, "response")) had nothing at \(pointer); \($0)")]
    }
    return (mismatch ?? []) + doubts.warnings
  }

  var remarks: [String] {
    var remarks: [String] = []
    if failed > 0 {
      remarks.append("the rows are incomplete: \(Quantity.counted(failed, "page")) failed")
      remarks += failures + (failed > failures.count ? ["  and \(Quantity.count(failed - failures.count)) more"] : [])
    }
    return warnings + remarks.map(Table.printable)
  }

  private mutating func recordFailure(_ result: [String: JSONValue]) {
    failed += 1
    guard failures.count < Self.shownFailures else { return }
    let message = result["error"]?["message"]?.string ?? result["status"]?.string ?? ""
    failures.append("  \(Self.name(result)): \(SummaryReport.shortened(message, to: Self.longestMessage))")
  }

  private static func name(_ result: [String: JSONValue]) -> String {
    result["id"]?.string ?? "task \(result["index"]?.int ?? 0)"
  }

  private static func hint(_ document: JSONValue?, wasKept: Bool) -> String {
    let arrays = (document.map(PagePointer.outline) ?? []).filter { $0.value.kind == .array }
    if let largest = arrays.max(by: { $0.value.bytes.count < $1.value.bytes.count }) {
      return "has an array for --rows \(largest.pointer.description.prefix(longestMessage))"
    }
    guard wasKept else { return "has no body: its task did not want json" }
    return document.map { "has \($0.text.prefix(longestMessage))" } ?? "has a body that is not JSON"
  }
}
