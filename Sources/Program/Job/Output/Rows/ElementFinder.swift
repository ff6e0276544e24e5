import Clockwork
import Fetch
import JSON
import Pagination

/// The rows of `--rows`: the elements at a pointer.
struct ElementFinder: RowFinder {
  private static let longestMessage = 500

  private let pointer: PagePointer
  private var doubts = RowDoubts()
  private var lacking = 0
  /// About the first result that lacks the pointer.
  private var hint: String?

  init(at pointer: PagePointer) { self.pointer = pointer }

  mutating func rows(in value: JSONValue, members fields: [String: JSONValue], of name: String) -> JSONValue? {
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
        hint = hint ?? "\(name) \(Self.removal(fields) ?? Self.hint(document, wasKept: hasBody || !isResponse))"
      }
      return nil
    }
    // The writer removes the line breaks that a body may have.
    let rows = JSONValue.writing { writer in
      if found.kind == .array { writer.value(found) } else { writer.array { if !found.isNull { $0.value(found) } } }
    }
    doubts.add(rows, at: pointer, in: document ?? .null, value: fields)
    return rows
  }

  func shared(by rows: JSONValue, members: [String: JSONValue]) -> JSONValue { .null }

  var hasResultWithoutRows: Bool { lacking > 0 }
  var notes: [String] { [] }

  var warnings: [(code: String, text: String)] {
    let mismatch = hint.map {
      ["\(lacking.counted("response")) had nothing at \(pointer); \($0)".printable]
    }
    return ((mismatch ?? []) + doubts.warnings).map { ("rows_mismatch", $0) }
  }

  /// The cache accepts the 404 or 410 of a page that has existed, and drops its body.
  private static func removal(_ fields: [String: JSONValue]) -> String? {
    guard fields[PageChange.field] != nil, let status = fields["status"]?.int, CachedResponse.isMissing(status: status)
    else { return nil }
    return "has been removed (status \(status))"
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
