import Clockwork
import Fetch
import JSON
import Tables

/// Writes the output of `--rows` or `--each`, which split each result (a page) into several rows.
///
/// Output to a file, and any table whose columns depend on the rows, is written at the end, so that it has the columns
/// of all pages. Other output is streamed.
///
/// Guarded by: the loop's thread, on which the command runs.
final class PageWriter {
  private static let chunkBytes = 64 << 10
  private static let siteColumn = "meta.site"

  private let choice: OutputChoice
  private var reader: PageReader
  private var columns: RowColumns
  /// Nil while streaming.
  private var spool: PageSpool?
  private var hasHeading = false
  private var pageCount = 0
  private var rowCount = 0

  init(_ source: ResultSplit, _ choice: OutputChoice) {
    self.choice = choice
    reader = PageReader(source, isCrawl: choice.isCrawl)
    var named = choice.columns
    // The columns of an `--each` table are known in advance: the extracted fields, then those of the page.
    if case .items = source, named == nil, choice.format != .lines, !choice.extracted.isEmpty {
      let shared = ["url"] + (choice.hasChanges ? [PageChange.field] : [])
      named = choice.extracted + shared.map { ItemFinder.pageColumn($0, avoiding: choice.extracted) }
      if choice.hasSites { named?.append(Self.siteColumn) }
    }
    columns = RowColumns(named: named, keepsInput: choice.keepsColumns)
    let knowsColumns = choice.format == .lines || named != nil && !choice.keepsColumns
    // Stream only if the columns are known in advance and the output is standard output (a `path` of nil or `-`).
    // Otherwise buffer the pages in the spool, a temporary file.
    spool = knowsColumns && choice.path ?? "-" == "-" ? nil : PageSpool()
  }

  /// - Parameter line: a result.
  func add(_ line: ArraySlice<UInt8>, write: ([UInt8]) -> Void) throws(JobError) {
    guard var page = reader.page(of: JSONValue(trusted: line)) else { return }
    if choice.hasSites {
      page.shared = page.shared.setting(Self.siteColumn, to: page.meta?["site"])
      page.meta = SiteCells.cells(in: page.meta)
    }
    let before = rowCount
    page.rows.forEachElement { element in
      columns.observe(Self.row(element, page.shared), meta: page.meta)
      rowCount += 1
    }
    if rowCount > before { pageCount += 1 }
    guard spool != nil else { return self.write(page.rows, page.shared, meta: page.meta, to: write) }
    try spool?.append(page)
  }

  func end(write: ([UInt8]) -> Void) throws(JobError) {
    write(heading())
    try spool.take()?.forEach { self.write($0, $1, meta: $2, to: write) }
  }

  var remarks: [String] {
    let file = choice.path.flatMap { $0 == "-" ? nil : " in \($0.printable)" } ?? ""
    let counts = "\(rowCount.counted("row")) from \(pageCount.counted("page"))\(file)"
    return [counts] + reader.remarks + columns.remarks(isTable: choice.format != .lines)
  }

  /// Whether no response had rows at the pointer or selector, which is then probably misspelled.
  var hasMissedRows: Bool { rowCount == 0 && reader.hasResultWithoutRows }

  /// The remarks that count as warnings.
  var warnings: [(code: String, text: String)] {
    reader.warnings + columns.remarks(isTable: choice.format != .lines).map { ("rows_mismatch", $0) }
  }

  /// The table's heading row; empty after the first call.
  private func heading() -> [UInt8] {
    guard let delimiter = choice.format.delimiter, !exchange(&hasHeading, with: true) else { return [] }
    var bytes = choice.hasByteOrderMark ? ResultRows.byteOrderMark : []
    columns.appendHeading(delimiter: delimiter, to: &bytes)
    return bytes
  }

  private static func row(_ element: JSONValue, _ shared: JSONValue) -> JSONValue {
    shared.isNull ? element : element.appending(membersOf: shared)
  }

  private func write(_ rows: JSONValue, _ shared: JSONValue, meta: JSONValue?, to write: ([UInt8]) -> Void) {
    var bytes = heading()
    rows.forEachElement { element in
      if let delimiter = choice.format.delimiter {
        columns.appendRow(Self.row(element, shared), meta: meta, delimiter: delimiter, to: &bytes)
      } else {
        columns.appendLine(Self.row(element, shared), meta: meta, to: &bytes)
      }
      guard bytes.count >= Self.chunkBytes else { return }
      write(bytes)
      bytes.removeAll(keepingCapacity: true)
    }
    write(bytes)
  }
}
