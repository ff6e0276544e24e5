/// What a sheet's CSV says about a cell besides its text, so that only a row that uses the cell is affected.
enum CellMark: UInt8 {
  /// It has a formula's placeholder result.
  case uncomputed = 2
  /// It is in a table's totals row.
  case total = 3

  private static let delimiter: UInt8 = 1
  private static let length = 3

  /// Nil for a cell without a mark.
  init?(of cell: ArraySlice<UInt8>) {
    guard cell.count >= Self.length, cell.last == Self.delimiter, cell[cell.endIndex - Self.length] == Self.delimiter
    else { return nil }
    self.init(rawValue: cell[cell.endIndex - 2])
  }

  /// Follows the cell's text. XML has no such characters, and format detection trims them like whitespace.
  var bytes: [UInt8] { [Self.delimiter, rawValue, Self.delimiter] }

  /// The cell's text. A placeholder result has none.
  static func text(of cell: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    switch CellMark(of: cell) {
    case nil: cell
    case .uncomputed: []
    case .total: cell.dropLast(length)
    }
  }
}
