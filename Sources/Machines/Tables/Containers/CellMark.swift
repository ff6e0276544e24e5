/// A marker that is appended to a cell when a workbook's sheet is converted to CSV. Marking the cell instead of failing
/// the conversion means that only rows that use the cell are affected.
enum CellMark: UInt8 {
  /// The cell has a formula that was never calculated, so its stored value is a dummy.
  case uncomputed = 2
  /// The cell is in the totals row of a table.
  case total = 3

  private static let delimiter: UInt8 = 1
  private static let length = 3

  /// Nil for a cell without a mark.
  init?(of cell: ArraySlice<UInt8>) {
    guard cell.count >= Self.length, cell.last == Self.delimiter, cell[cell.endIndex - Self.length] == Self.delimiter
    else { return nil }
    self.init(rawValue: cell[cell.endIndex - 2])
  }

  /// The bytes to append to the cell's text. XML cannot contain these control characters, and format detection trims
  /// them like whitespace.
  var bytes: [UInt8] { [Self.delimiter, rawValue, Self.delimiter] }

  /// Returns the cell's text without its marker. The text of an uncomputed cell is empty.
  static func text(of cell: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    switch CellMark(of: cell) {
    case nil: cell
    case .uncomputed: []
    case .total: cell.dropLast(length)
    }
  }
}
