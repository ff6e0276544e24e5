/// Assigns each table cell to a column and writes a GitHub Flavored Markdown table. That syntax has no `colspan` or
/// `rowspan`, so spanned slots stay empty.
struct TableGrid {
  /// Spans and padding end at this column, so that a short input cannot make a huge table.
  private static let maxSpannedColumns = 64

  private var rows: [[(column: Int, markup: [UInt8])]] = []
  private var row: [(column: Int, markup: [UInt8])] = []
  private var rowIndex = 0
  private var column = 0
  private var width = 0
  /// For each column, the first row that is not covered by a `rowspan` from above.
  private var firstFreeRow = [Int](repeating: 0, count: maxSpannedColumns)

  /// Adds a cell to the current row. A `rows` value of 0 spans the rest of the row group.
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

  mutating func endSection() { for index in firstFreeRow.indices { firstFreeRow[index] = 0 } }

  /// Returns the table as Markdown. The first row becomes the header, which the syntax requires. The result is
  /// incomplete if `work` becomes negative.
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
