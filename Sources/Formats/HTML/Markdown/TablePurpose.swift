/// Tells a table of data from one that only positions a page's parts, whose blocks a cell could not hold.
enum TablePurpose {
  case data, layout

  /// A cell with more text is a column of the page.
  private static let cellBytes = 1_000

  /// Visits no nested table, so that classifying all tables of a page takes linear time.
  init(of table: Node, in document: HTMLDocument) {
    var (cells, columns, cellsOfRow, textOfCell, hasHeader, hasBlocks) = (0, 0, 0, 0, false, false)
    var (hasCode, hasColumnHeader, isHeaderRow) = (false, false, false)
    document.walk(table) { node, visit in
      guard visit == .start, node != table else { return true }
      switch ElementRole(of: node, in: document) {
      case .text: textOfCell += document.data(of: node).count { $0 > 0x20 }
      case .row: (cellsOfRow, isHeaderRow) = (0, document.parent(of: node).map(document.name) == Tag.thead.name)
      case .cell:
        (cells, cellsOfRow, textOfCell) = (cells + 1, cellsOfRow + 1, 0)
        columns = max(columns, cellsOfRow)
        isHeaderRow = isHeaderRow || document.name(of: node) == Tag.th.name
        hasHeader = hasHeader || isHeaderRow
        hasColumnHeader = hasColumnHeader || isHeaderRow && cellsOfRow > 1
      case .heading: hasBlocks = true
      case .table, .preformatted:
        hasBlocks = true
        hasCode = hasCode || document.name(of: node) != Tag.table.name
        return false
      case .hidden, .caption: return false
      default: break
      }
      hasBlocks = hasBlocks || textOfCell > Self.cellBytes
      return true
    }
    let isDeclared = document.attribute(.role, of: table).map { $0.equals("presentation") || $0.equals("none") }
    // A header cell that has its row to itself is the title of the code, whose line numbers are the other column.
    let isLabelled = hasCode ? hasColumnHeader : hasHeader && columns > 1
    self = isDeclared == true || cells < 2 || hasBlocks && !isLabelled ? .layout : .data
  }
}
