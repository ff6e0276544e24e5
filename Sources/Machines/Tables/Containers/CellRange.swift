/// A rectangle of a sheet, such as `C2:D9`. Rows and columns count from 1.
struct CellRange: Equatable {
  private(set) var rows: ClosedRange<Int>
  let columns: ClosedRange<Int>

  init?(_ reference: String) {
    let corners = reference.utf8.split(separator: UInt8(ascii: ":")).map(Self.cell)
    guard corners.count <= 2, let first = corners.first ?? nil, let last = corners.last ?? nil,
      first.row <= last.row, first.column <= last.column
    else { return nil }
    rows = first.row...last.row
    columns = first.column...last.column
  }

  /// The last `count` rows of the range; nil unless `count` is positive.
  func lastRows(_ count: Int) -> CellRange? {
    guard count > 0 else { return nil }
    var range = self
    range.rows = max(rows.lowerBound, rows.upperBound - count + 1)...rows.upperBound
    return range
  }

  /// The column that a reference such as `AB12` begins with; nil if it has no letters.
  static func column(of reference: some Collection<UInt8>) -> Int? {
    let letters = reference.prefix(4).prefix { $0 >= UInt8(ascii: "A") }
    // The letters form a base-26 number. Masking maps `A` and `a` to 1.
    return letters.isEmpty ? nil : letters.reduce(0) { $0 * 26 + Int($1 & 0x1f) }
  }

  private static func cell(_ reference: Substring.UTF8View) -> (row: Int, column: Int)? {
    let text = reference.filter { $0 != UInt8(ascii: "$") }
    let digits = String(decoding: text.drop { $0 >= UInt8(ascii: "A") }, as: UTF8.self)
    guard let column = column(of: text), let row = Int(digits), row > 0, column > 0 else { return nil }
    return (row, column)
  }
}
