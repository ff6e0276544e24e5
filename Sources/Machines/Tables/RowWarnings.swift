/// Warnings about a file's valid rows, which are shown to the user after all rows have been read.
package struct RowWarnings: Sendable {
  /// The number of rows that one warning applies to, with the first of them as an example.
  package struct Tally: Sendable {
    package private(set) var count = 0
    package private(set) var firstExample = ""

    mutating func add(_ example: @autoclosure () -> String) {
      if count == 0 { firstExample = example() }
      count += 1
    }
  }

  /// The lines of a list of URLs that had no scheme.
  package internal(set) var addedSchemes = Tally()
  /// The skipped totals rows of a workbook's tables.
  package internal(set) var totals = Tally()
  /// The rows that put a formula error, such as `#N/A`, into a task that is not a plain GET and so may modify data.
  package internal(set) var errorCells = Tally()

  /// Formula errors. A workbook stores them in English, and so does its CSV export unless the spreadsheet is localized.
  private static let errors = [
    "#N/A", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!", "#CALC!", "#ERROR!",
  ]

  static func isFormulaError(_ cell: ArraySlice<UInt8>) -> Bool {
    cell.first == UInt8(ascii: "#") && errors.contains { $0.utf8.elementsEqual(cell) }
  }
}
