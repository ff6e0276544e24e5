/// What the user should know about a file's valid rows, once all of them are read.
package struct RowRemarks: Sendable {
  /// How many rows have something in common, with the first as an example.
  package struct Tally: Sendable {
    package private(set) var count = 0
    package private(set) var first = ""

    mutating func add(_ example: @autoclosure () -> String) {
      if count == 0 { first = example() }
      count += 1
    }
  }

  /// The lines of a list of URLs that had no scheme.
  package internal(set) var addedSchemes = Tally()
  /// The skipped totals rows of a workbook's tables.
  package internal(set) var totals = Tally()
  /// The rows that put a failed formula's text, such as `#N/A`, into a write.
  package internal(set) var errorCells = Tally()

  /// A workbook stores these in English, and so does its export to CSV unless the spreadsheet is localized.
  private static let errors = [
    "#N/A", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!", "#CALC!", "#ERROR!",
  ]

  static func isError(_ cell: ArraySlice<UInt8>) -> Bool {
    cell.first == UInt8(ascii: "#") && errors.contains { $0.utf8.elementsEqual(cell) }
  }
}
