/// Whether an HTML table presents data or only lays out the page. A layout table cannot become a Markdown table,
/// because a Markdown cell cannot hold blocks such as headings.
enum TablePurpose {
  case data, layout

  /// The maximum number of non-whitespace bytes of text in a simple cell. More text counts as block content, since such
  /// a cell is probably a column of the page layout.
  private static let maxCellBytes = 1_000

  /// Classifies a table. The contents of nested tables are not visited, so that classifying all tables of a page takes
  /// linear time.
  init(of table: Node, in document: HTMLDocument) {
    var cells = 0
    var columns = 0
    var cellsInRow = 0
    var bytesInCell = 0
    var hasHeader = false
    var hasBlocks = false
    var hasCode = false
    var hasColumnHeader = false
    var isHeaderRow = false
    document.walk(table) { node, visit in
      guard visit == .start, node != table else { return true }
      switch ElementRole(of: node, in: document) {
      case .text: bytesInCell += document.data(of: node).count { $0 > 0x20 }
      case .row:
        cellsInRow = 0
        isHeaderRow = document.parent(of: node).map(document.name) == Tag.thead.name
      case .cell:
        cells += 1
        cellsInRow += 1
        bytesInCell = 0
        columns = max(columns, cellsInRow)
        isHeaderRow = isHeaderRow || document.name(of: node) == Tag.th.name
        hasHeader = hasHeader || isHeaderRow
        hasColumnHeader = hasColumnHeader || isHeaderRow && cellsInRow > 1
      case .heading: hasBlocks = true
      case .table, .preformatted:
        hasBlocks = true
        hasCode = hasCode || document.name(of: node) != Tag.table.name
        return false
      case .hidden, .caption: return false
      default: break
      }
      hasBlocks = hasBlocks || bytesInCell > Self.maxCellBytes
      return true
    }
    let isPresentational = document.attribute(.role, of: table).map { $0.equals("presentation") || $0.equals("none") }
    // A table with block content is a data table only if it has a header cell and several columns. If the table
    // contains code, the header row itself must have several cells. This excludes a layout of syntax highlighters: a
    // single header cell with the code's title, above a column of line numbers and a column of code.
    let hasUsableHeaders = hasCode ? hasColumnHeader : hasHeader && columns > 1
    self = isPresentational == true || cells < 2 || hasBlocks && !hasUsableHeaders ? .layout : .data
  }
}
