/// Gives each cell of a table its column, and writes a pipe table. That has no spans, so a spanned slot stays empty.
struct TableGrid {
  /// Spans and padding end at this column, so that a short input cannot make a huge table.
  private static let spannedColumns = 64

  private var rows: [[(column: Int, markup: [UInt8])]] = []
  private var row: [(column: Int, markup: [UInt8])] = []
  private var rowIndex = 0
  private var column = 0
  private var width = 0
  /// By column, the first row that no cell from above covers.
  private var freeFrom = [Int](repeating: 0, count: spannedColumns)

  /// - Parameter rows: 0 spans the rest of the section.
  mutating func addCell(_ markup: [UInt8], columns: Int, rows: Int) {
    while column < Self.spannedColumns, freeFrom[column] > rowIndex { column += 1 }
    if !markup.isEmpty { row.append((column, markup)) }
    width = max(width, column + 1)
    let end = max(column + 1, min(column + columns, Self.spannedColumns))
    for spanned in column..<end where spanned < Self.spannedColumns {
      freeFrom[spanned] = max(freeFrom[spanned], rows == 0 ? .max : rowIndex + rows)
    }
    column = end
  }

  mutating func endRow() {
    if !row.isEmpty { rows.append(row) }
    (row, rowIndex, column) = ([], rowIndex + 1, 0)
  }

  mutating func endSection() { for index in freeFrom.indices { freeFrom[index] = 0 } }

  /// The first row is the header, which a pipe table must have. Incomplete if `work` becomes negative.
  func markup(work: inout Int) -> [UInt8] {
    var output: [UInt8] = []
    for (index, row) in rows.enumerated() where output.count <= work {
      var next = 0
      output += "|".utf8
      for (column, markup) in row {
        for _ in next..<column { output += " |".utf8 }
        output.append(0x20)
        for byte in markup {
          // Also in code and URLs: a parser splits the cells first.
          if "|" ~= byte { output.append(UInt8(ascii: "\\")) }
          output.append(byte)
        }
        output += " |".utf8
        next = column + 1
      }
      for _ in next..<max(next, index == 0 ? width : min(width, Self.spannedColumns)) { output += " |".utf8 }
      if index == 0 { output += "\n|\(String(repeating: " --- |", count: width))".utf8 }
      output.append(0x0A)
    }
    work -= output.count
    return output
  }
}
