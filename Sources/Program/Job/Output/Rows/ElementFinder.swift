import Clockwork
import Fetch
import JSON
import Pagination

/// Finds the output rows of `--rows`, which are the array elements at a JSON pointer in each response.
struct ElementFinder: RowFinder {
  private static let maxMessageLength = 500

  private let pointer: PagePointer
  private var missingRows = MissingRowDetector()
  /// The number of responses that have nothing at the pointer.
  private var lacking = 0
  /// A hint for the user about the first such response.
  private var hint: String?

  init(at pointer: PagePointer) { self.pointer = pointer }

  mutating func rows(in value: JSONValue, members fields: [String: JSONValue], of name: String) -> JSONValue? {
    // Only the value of an `http` task has `http_version`.
    let isResponse = fields["http_version"] != nil
    let hasBody = fields["json"] != nil || fields["body"] != nil
    // For other task types, and for the fields of `extract`, the pointer applies to the value itself.
    let document: JSONValue? =
      if isResponse, hasBody {
        fields["json"] ?? fields["body"]?.string.flatMap { try? JSONValue.parse($0) }
      } else {
        // An empty pointer would select the whole value, which is not a row if the value is a response without a body.
        isResponse && pointer.tokens.isEmpty ? nil : value
      }
    guard let found = document.flatMap(pointer.value) else {
      // Count the response as lacking rows. The exception is a later page that ends a paginated request (`page_end`)
      // and has no body.
      if hasBody || fields["page_end"] == nil || fields["page"]?.int == 1 {
        lacking += 1
        hint = hint ?? "\(name) \(Self.removal(fields) ?? Self.hint(document, hasContent: hasBody || !isResponse))"
      }
      return nil
    }
    // The writer removes the line breaks that a body may have.
    let rows = JSONValue.writing { writer in
      if found.kind == .array { writer.value(found) } else { writer.array { if !found.isNull { $0.value(found) } } }
    }
    missingRows.add(rows, at: pointer, in: document ?? .null, value: fields)
    return rows
  }

  /// `--rows` adds no members to its rows.
  func sharedMembers(by rows: JSONValue, members: [String: JSONValue]) -> JSONValue { .null }

  var hasResultWithoutRows: Bool { lacking > 0 }
  var notes: [String] { [] }

  var warnings: [(code: String, text: String)] {
    let mismatch = hint.map {
      ["\(lacking.counted("response")) had nothing at \(pointer); \($0)".printable]
    }
    return ((mismatch ?? []) + missingRows.warnings).map { ("rows_mismatch", $0) }
  }

  /// Describes a page that was removed. With the response cache, a 404 or 410 for a page that existed before counts as
  /// a success without a body.
  private static func removal(_ fields: [String: JSONValue]) -> String? {
    guard fields[PageChange.field] != nil, let status = fields["status"]?.int, CachedResponse.isMissing(status: status)
    else { return nil }
    return "has been removed (status \(status))"
  }

  /// Describes a response without rows, and suggests its largest array for `--rows`.
  ///
  /// - Parameter hasContent: false if the task did not fetch the response's body.
  private static func hint(_ document: JSONValue?, hasContent: Bool) -> String {
    let arrays = (document.map(PagePointer.outline) ?? []).filter { $0.value.kind == .array }
    if let largest = arrays.max(by: { $0.value.bytes.count < $1.value.bytes.count }) {
      return "has an array for --rows \(largest.pointer.description.prefix(maxMessageLength))"
    }
    guard hasContent else { return "has no body: its task did not want json" }
    return document.map { "has \($0.text.prefix(maxMessageLength))" } ?? "has a body that is not JSON"
  }
}
