import JSON
import Job

/// Results as rows of a table for a terminal. They are printed as they come, so that the first ones decide how wide the
/// columns are.
struct ResultTable: ResultPager {
  /// What a value's text is cut to before anybody measures it.
  private static let longestCell = 1000

  private let names: [String]?
  private let width: Int
  private var rows: [[String]] = []
  private var layout: Table.Layout?
  private var hasIDs = false

  /// - Parameters:
  ///   - names: the fields that were asked for; nil for the usual ones.
  ///   - width: the terminal's columns.
  init(names: [String]?, width: Int) { (self.names, self.width) = (names, width) }

  mutating func add(_ line: ArraySlice<UInt8>) {
    let result = JSONValue(trusted: line)
    rows.append(
      (names.map { Self.cells(result, $0) } ?? Self.usual(result)).map { String($0.prefix(Self.longestCell)) })
  }

  /// What has come since the last page.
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
    if let names { return names.enumerated().map { .left($1, $0 == 0 ? .never : .cut) } }
    let id: [Table.Column] = hasIDs ? [.left("ID", .cut)] : []
    return id + [
      .right("INDEX"), .left("STATUS"), .left("NODE", .goes(2)), .right("DURATION", .goes(1)),
      .left("VALUE OR ERROR", .cut),
    ]
  }

  private static func cells(_ result: JSONValue, _ names: [String]) -> [String] {
    names.map { ResultField($0).value(in: result).map { $0.string ?? $0.text } ?? "-" }
  }

  private static func usual(_ result: JSONValue) -> [String] {
    let error = result["error"].map { error in
      // A narrow terminal cuts the message, and a 404 is another thing than a 500.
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
