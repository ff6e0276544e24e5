/// Finds the cells whose formulas were never calculated. Libraries that write workbooks cannot evaluate formulas, so
/// they store a placeholder result of 0 and mark the workbook for recalculation. Such a 0 must not be sent as data.
///
/// In a marked workbook, a formula's 0 counts as a placeholder until some formula in the same column has another
/// result. An array formula is stored in one cell and fills a range of cells, so the other cells of its range count as
/// formulas too.
struct UncomputedCells {
  /// The columns in which a formula had a real result, so that a 0 counts as computed.
  private var computedColumns: Set<Int> = []
  /// By column, the last row of an uncomputed array formula. Only the first cell of its range has the formula.
  private var arrayEnds: [Int] = []
  /// The last row that any uncomputed array formula fills; 0 if there is none.
  private var lastArrayRow = 0

  static func error(column: String) -> TableError {
    TableError(
      .content,
      "column '\(column)': its formula has not been computed: open the workbook in a spreadsheet, recalculate all "
        + "cells (in LibreOffice, Ctrl+Shift+F9) and save it")
  }

  /// Returns whether the cell's value is a placeholder result. Call this for each cell, in the sheet's order.
  ///
  /// - Parameter array: the range that the cell's own array formula fills, if it has one.
  mutating func isPlaceholder(row: Int, column: Int, hasFormula: Bool, array: CellRange?, isZero: Bool) -> Bool {
    guard hasFormula || isInArray(row, column), !computedColumns.contains(column) else { return false }
    guard isZero else {
      computedColumns.insert(column)
      return false
    }
    if let array, !isInArray(row, column) { add(array) }
    return true
  }

  /// Returns those of `columns` in which an uncomputed array formula would fill a cell that the sheet omits.
  func omitted(inRow row: Int, among columns: Range<Int>) -> [Int] {
    guard row <= lastArrayRow else { return [] }
    return columns.clamped(to: arrayEnds.indices).filter { isInArray(row, $0) && !computedColumns.contains($0) }
  }

  private func isInArray(_ row: Int, _ column: Int) -> Bool { column < arrayEnds.count && row <= arrayEnds[column] }

  private mutating func add(_ array: CellRange) {
    let columns = array.columns.clamped(to: 1...TableLimits.maxColumns)
    arrayEnds += repeatElement(0, count: max(0, columns.upperBound + 1 - arrayEnds.count))
    for column in columns { arrayEnds[column] = array.rows.upperBound }
    lastArrayRow = max(lastArrayRow, array.rows.upperBound)
  }
}
