/// Assigns each table cell to a column and writes a GitHub Flavored Markdown table. That syntax has no `colspan` or
/// `rowspan`, so a spanning cell is written in its first row and column, and the rest of its span is left empty.
/// `MarkdownWriter` passes in the cells of an HTML table, each already converted to Markdown (its `markup`).
struct TableGrid {
  /// The number of leading columns in which `colspan` and `rowspan` take effect. Short body rows are also padded with
  /// empty cells only up to this width. The limit keeps a short input from producing a huge table.
  private static let maxSpannedColumns = 64

  /// The finished, non-empty rows. Each lists only its non-empty cells.
  private var rows: [[(column: Int, markup: [UInt8])]] = []
  private var row: [(column: Int, markup: [UInt8])] = []
  private var rowIndex = 0
  private var column = 0
  private var width = 0
  /// For each column, the first row that is not covered by a `rowspan` from above.
  private var firstFreeRow = [Int](repeating: 0, count: maxSpannedColumns)

  /// Adds a cell to the current row. `columns` and `rows` are its `colspan` and `rowspan`. If `rows` is 0, the cell
  /// spans the rest of the row group.
  mutating func addCell(_ markup: [UInt8], columns: Int, rows: Int) {
    while column < Self.maxSpannedColumns, firstFreeRow[column] > rowIndex { column += 1 }
    if !markup.isEmpty { row.append((column, markup)) }
    width = max(width, column + 1)
    let end = max(column + 1, min(column + columns, Self.maxSpannedColumns))
    for spanned in column..<end where spanned < Self.maxSpannedColumns {
      firstFreeRow[spanned] = max(firstFreeRow[spanned], rows == 0 ? .max : rowIndex + rows)
    }
    column = end
  }

  mutating func endRow() {
    if !row.isEmpty { rows.append(row) }
    row = []
    rowIndex += 1
    column = 0
  }

  /// Ends a row group (`thead`, `tbody` or `tfoot`), which also ends every `rowspan`.
  mutating func endRowGroup() { for index in firstFreeRow.indices { firstFreeRow[index] = 0 } }

  /// Returns the table as Markdown. The first non-empty row becomes the header, because the syntax requires one.
  ///
  /// - Parameter work: the remaining work budget, which bounds the CPU time per page. The size of the result is
  ///   subtracted from it. If the budget becomes negative, the result may be incomplete.
  func markup(work: inout Int) -> [UInt8] {
    var output: [UInt8] = []
    for (index, row) in rows.enumerated() where output.count <= work {
      var next = 0
      output += "|".utf8
      for (column, markup) in row {
        for _ in next..<column { output += " |".utf8 }
        output.append(0x20)
        for byte in markup {
          // Pipes are escaped even in code spans and URLs, because a parser splits the row into cells first.
          if "|" ~= byte { output.append(UInt8(ascii: "\\")) }
          output.append(byte)
        }
        output += " |".utf8
        next = column + 1
      }
      for _ in next..<max(next, index == 0 ? width : min(width, Self.maxSpannedColumns)) { output += " |".utf8 }
      if index == 0 { output += "\n|\(String(repeating: " --- |", count: width))".utf8 }
      output.append(0x0A)
    }
    work -= output.count
    return output
  }
}
