import JSON
import Job

/// Formats task results as a table for a terminal. Results are printed as they arrive, so the first page of rows
/// determines the column widths.
struct ResultTable: ResultPager {
  /// Cells are truncated to this many characters before their width is measured.
  private static let maxCellLength = 1000

  private let names: [String]?
  private let width: Int
  private var rows: [[String]] = []
  private var layout: Table.Layout?
  /// Whether any result on the first page has an id. If none has, the default columns omit the ID column.
  private var hasIDs = false

  /// - Parameters:
  ///   - names: the fields to show, or nil for the default columns.
  ///   - width: the terminal's width in columns.
  init(names: [String]?, width: Int) {
    self.names = names
    self.width = width
  }

  mutating func add(_ line: ArraySlice<UInt8>) {
    let result = JSONValue(trusted: line)
    rows.append(
      (names.map { Self.cells(result, $0) } ?? Self.defaultCells(result)).map { String($0.prefix(Self.maxCellLength)) })
  }

  /// Formats the rows that were added since the previous call.
  mutating func page() -> String {
    guard !rows.isEmpty else { return "" }
    if layout == nil { hasIDs = rows.contains { !$0[0].isEmpty } }
    var table = Table(columns)
    for row in rows { table.add(names == nil && !hasIDs ? Array(row.dropFirst()) : row) }
    rows = []
    defer { layout = layout ?? table.layout(width: width) }
    return table.text(layout ?? table.layout(width: width), width: width, withHeadings: layout == nil)
  }

  private var columns: [Table.Column] {
    if let names { return names.enumerated().map { .left($1, $0 == 0 ? .keep : .truncate) } }
    let id: [Table.Column] = hasIDs ? [.left("ID", .truncate)] : []
    return id + [
      .right("INDEX"), .left("STATUS"), .left("NODE", .drop(2)), .right("DURATION", .drop(1)),
      .left("VALUE OR ERROR", .truncate),
    ]
  }

  private static func cells(_ result: JSONValue, _ names: [String]) -> [String] {
    names.map { ResultField($0).value(in: result).map { $0.string ?? $0.text } ?? "-" }
  }

  private static func defaultCells(_ result: JSONValue) -> [String] {
    let error = result["error"].map { error in
      // Put the HTTP status before the message, which a narrow terminal truncates.
      let status = error["http"]?["status"]?.int.map { " \($0)" } ?? ""
      return "\(error["code"]?.string ?? "error")\(status): \(error["message"]?.string ?? "")"
    }
    return [
      result["id"]?.string ?? "", result["index"]?.text ?? "", result["status"]?.string ?? "",
      result["node"]?.string ?? "-", result["duration_ms"]?.double.map(Quantity.milliseconds) ?? "-",
      error ?? result["value"]?.text ?? "",
    ]
  }
}
