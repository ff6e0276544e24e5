/// Marks a formula's placeholder result in a sheet's CSV, so that only a row that uses the cell is invalid.
enum UncomputedCell {
  /// Follows the cell's text. XML has no such characters, and format detection trims them like whitespace.
  static let mark: [UInt8] = [0x01, 0x02, 0x01]

  static func isMarked(_ cell: ArraySlice<UInt8>) -> Bool { cell.suffix(mark.count).elementsEqual(mark) }

  static func error(column: String) -> TableError {
    TableError(
      .content,
      "column '\(column)': its formula has not been computed: open the workbook in a spreadsheet, recalculate all "
        + "cells (in LibreOffice, Ctrl+Shift+F9) and save it")
  }
}
