import JSON
import Pagination

/// Writes the rows of `--rows`.
///
/// A file, and a table whose columns the rows decide, is written at the end, so that it has the columns of all pages.
/// Anything else streams.
///
/// Guarded by: the loop's thread, on which the command runs.
final class PageWriter {
  private let choice: OutputChoice
  private var reader: PageReader
  private var columns: RowColumns
  /// Nil while streaming.
  private var spool: PageSpool?
  private var hasHeading = false
  private var pageCount = 0
  private var rowCount = 0

  init(rowsAt pointer: PagePointer, _ choice: OutputChoice) {
    (self.choice, reader) = (choice, PageReader(rowsAt: pointer))
    columns = RowColumns(named: choice.columns, keepsInput: choice.keepsColumns)
    let knowsColumns = choice.format == .lines || choice.columns != nil && !choice.keepsColumns
    spool = knowsColumns && choice.path ?? "-" == "-" ? nil : PageSpool()
  }

  /// - Parameter line: a result.
  func add(_ line: ArraySlice<UInt8>, write: ([UInt8]) -> Void) throws(Failure) {
    guard let page = reader.page(of: JSONValue(trusted: line)) else { return }
    let before = rowCount
    page.rows.forEachElement { element in
      columns.observe(element, meta: page.meta)
      rowCount += 1
    }
    if rowCount > before { pageCount += 1 }
    guard spool != nil else { return write(bytes(of: page.rows, meta: page.meta)) }
    try spool?.append(page)
  }

  func end(write: ([UInt8]) -> Void) throws(Failure) {
    write(heading())
    try spool.take()?.forEach { write(bytes(of: $0, meta: $1)) }
  }

  var remarks: [String] {
    let file = choice.path.flatMap { $0 == "-" ? nil : " in \(Table.printable($0))" } ?? ""
    let counts = "\(Quantity.counted(rowCount, "row")) from \(Quantity.counted(pageCount, "page"))\(file)"
    return [counts] + reader.remarks + columns.remarks(isTable: choice.format != .lines)
  }

  /// No response had rows at the pointer, which is probably misspelled.
  var hasMissedRows: Bool { rowCount == 0 && reader.hasMismatch }

  /// The remarks that count as warnings.
  var warnings: [String] { reader.warnings + columns.remarks(isTable: choice.format != .lines) }

  /// Empty after the first call.
  private func heading() -> [UInt8] {
    guard let delimiter = choice.format.delimiter, !exchange(&hasHeading, with: true) else { return [] }
    var bytes = choice.hasByteOrderMark ? ResultRows.byteOrderMark : []
    columns.appendHeading(delimiter: delimiter, to: &bytes)
    return bytes
  }

  private func bytes(of rows: JSONValue, meta: JSONValue?) -> [UInt8] {
    var bytes = heading()
    rows.forEachElement { element in
      guard let delimiter = choice.format.delimiter else { return columns.appendLine(element, meta: meta, to: &bytes) }
      columns.appendRow(element, meta: meta, delimiter: delimiter, to: &bytes)
    }
    return bytes
  }
}
