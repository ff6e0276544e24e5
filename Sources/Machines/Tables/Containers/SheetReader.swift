import XML

/// Converts a worksheet of an .xlsx workbook to UTF-8 CSV while decompressing it. Record N is the sheet's row N.
///
/// Cells in a totals row, and cells whose formula was never calculated, get a `CellMark` appended. The mark lets the
/// reader of the CSV skip a totals row, and reject only the rows that use an uncalculated cell.
final class SheetReader {
  private struct Cell {
    var column: Int
    /// The `t` attribute, such as `s` (shared string), `str` (a formula's text), `b` (boolean) or `n` (number).
    var type: String
    /// The `s` attribute, which is an index into the workbook's number formats.
    var style: Int
    /// The content of `<v>`; nil without one.
    var value: [UInt8]?
    var isInValue = false
    /// The text of an inline string, which is stored in the cell instead of in the workbook's shared strings.
    var inline = RichText()
    var hasFormula = false
    /// The cells that its array formula fills.
    var array: CellRange?
  }

  /// Excel's own limit.
  private static let maxRows = 1 << 20

  private let workbook: Workbook
  private let source: ZipEntryReader
  private var scanner = XMLScanner()
  /// The CSV that has not been returned yet.
  private var text: [UInt8] = []
  /// The total size of the CSV so far.
  private var byteCount = 0
  /// Whether the scanner is inside `<sheetData>`, the element that holds the rows.
  private var isInData = false
  /// The current row. Rows and columns count from 1.
  private var row = 1
  /// The numbers of the latest `<row>` and of its latest cell; 0 before the first.
  private var lastRow = 0
  private var lastColumn = 0
  /// The column that the CSV record has reached.
  private var writtenColumn = 1
  private var cell: Cell?
  /// The columns of the current row that hold a table's totals.
  private var totals: [ClosedRange<Int>] = []
  /// Recognizes formulas that were never calculated, for which libraries store a placeholder result of 0.
  private var uncomputed = UncomputedCells()

  init(_ workbook: Workbook) throws(TableError) {
    self.workbook = workbook
    source = try workbook.archive.reader(of: workbook.sheet)
  }

  /// Returns the next chunk of CSV, which is empty if the XML just read held no text; nil at the end.
  func next() throws(TableError) -> [UInt8]? {
    while text.count < TableLimits.outputChunkBytes, let event = try TableError.convertingXMLError(scanner.next()) {
      try read(event)
    }
    if text.count < TableLimits.outputChunkBytes {
      if let piece = try source.next() {
        scanner.append(piece)
      } else {
        try TableError.convertingXMLError(scanner.end())
        if text.isEmpty { return nil }
      }
    }
    // Limit the output too, because a small sheet can repeat a long shared string any number of times.
    byteCount += text.count
    guard byteCount <= TableLimits.maxDecompressedBytes else {
      throw TableError(.content, "the sheet's text exceeds the limit of \(TableLimits.maxDecompressedBytes >> 20) MiB")
    }
    defer { text = [] }
    return text
  }

  /// Handles one XML event. `<row>` is a row and `<c>` is a cell, and the `r` attribute gives the position of either.
  private func read(_ event: XMLScanner.Event) throws(TableError) {
    if cell != nil { return try readInCell(event) }
    switch event {
    case .start(let tag) where tag.isNamed("sheetData"), .end(let tag) where tag.isNamed("sheetData"): isInData.toggle()
    case .start(let tag) where isInData && tag.isNamed("row"):
      let number = try tag["r"].flatMap { Int($0) } ?? lastRow + 1
      guard number > lastRow, number <= Self.maxRows else {
        throw TableError(.content, "the sheet is corrupt: row \(number) follows row \(lastRow)")
      }
      // End the previous record, and add an empty record for each row that the sheet omits.
      text += repeatElement(0x0a, count: number - row)
      row = number
      lastRow = number
      lastColumn = 0
      writtenColumn = 1
      totals = workbook.totals.filter { $0.rows.contains(number) }.map(\.columns)
    case .end(let tag) where isInData && tag.isNamed("row"): markOmittedCells(before: .max)
    case .start(let tag) where isInData && tag.isNamed("c"):
      let column = try tag["r"].flatMap { CellRange.column(of: $0.utf8) } ?? lastColumn + 1
      guard column > lastColumn else { throw cellError(column, "is out of order: the sheet is corrupt") }
      markOmittedCells(before: column)
      lastColumn = column
      cell = Cell(column: column, type: try tag["t"] ?? "n", style: Int(try tag["s"] ?? "") ?? 0)
    default: break
    }
  }

  /// Handles an event inside a `<c>` (cell) element, in which `<v>` is the value and `<f>` is the formula.
  private func readInCell(_ event: XMLScanner.Event) throws(TableError) {
    guard var cell = cell.take() else { return }
    switch event {
    case .end(let tag) where tag.isNamed("c"): return try write(cell)
    case .start(let tag) where tag.isNamed("v"):
      cell.value = []
      cell.isInValue = true
    case .end(let tag) where tag.isNamed("v"): cell.isInValue = false
    case .start(let tag) where tag.isNamed("f"):
      cell.hasFormula = true
      if try tag["t"] == "array" { cell.array = try tag["ref"].flatMap(CellRange.init) }
    case .text(let part) where cell.isInValue: cell.value?.append(contentsOf: part)
    default: cell.inline.read(event)
    }
    guard (cell.value?.count ?? 0) + cell.inline.count <= TableLimits.maxRowBytes else {
      throw cellError(cell.column, "exceeds the limit of \(TableLimits.maxRowBytes >> 20) MiB")
    }
    self.cell = cell
  }

  private func write(_ cell: Cell) throws(TableError) {
    let value = try markedValue(of: cell)
    guard !value.isEmpty else { return }
    guard cell.column <= TableLimits.maxColumns else {
      throw cellError(cell.column, "is beyond the limit of \(TableLimits.maxColumns) columns")
    }
    append(value, inColumn: cell.column)
  }

  /// Marks the cells before `column` that the sheet omits but that an uncalculated array formula would fill.
  private func markOmittedCells(before column: Int) {
    for omitted in uncomputed.omitted(inRow: row, among: lastColumn + 1..<column) {
      append(CellMark.uncomputed.bytes, inColumn: omitted)
      lastColumn = omitted
    }
  }

  private func append(_ value: [UInt8], inColumn column: Int) {
    text += repeatElement(UInt8(ascii: ","), count: column - writtenColumn)
    writtenColumn = column
    TextOrigin.append(cell: value, to: &text)
  }

  /// Returns the cell's text, followed by a `CellMark` if the cell is a total or was never calculated.
  private func markedValue(of cell: Cell) throws(TableError) -> [UInt8] {
    // No task uses a total, so its formula needs no result.
    if totals.contains(where: { $0.contains(cell.column) }) {
      return ((try? value(of: cell)) ?? []) + CellMark.total.bytes
    }
    let value = try value(of: cell)
    let isZero = value.isEmpty || cell.value == [UInt8(ascii: "0")]
    guard workbook.needsCalculation,
      uncomputed.isPlaceholder(
        row: row, column: cell.column, hasFormula: cell.hasFormula, array: cell.array, isZero: isZero)
    else { return value }
    return value + CellMark.uncomputed.bytes
  }

  private func value(of cell: Cell) throws(TableError) -> [UInt8] {
    guard let value = cell.value, !value.isEmpty || cell.type == "str" else {
      // Libraries write formulas without calculating them, and an empty cell would hide that.
      guard !cell.hasFormula || cell.inline.count > 0 else {
        throw cellError(cell.column, "has a formula without a result: open the workbook in a spreadsheet and save it")
      }
      return cell.inline.text
    }
    switch cell.type {
    case "s":
      guard let string = Int(String(decoding: value, as: UTF8.self)).flatMap({ workbook.strings[$0] }) else {
        throw cellError(cell.column, "refers to a missing string: the workbook is corrupt")
      }
      return Array(string)
    case "b": return Array((value[...].equals("1") || value[...].equals("true") ? "TRUE" : "FALSE").utf8)
    case "n":
      let format = workbook.formats.indices.contains(cell.style) ? workbook.formats[cell.style] : .general
      return Array(format.text(of: String(decoding: value, as: UTF8.self), uses1904: workbook.uses1904).utf8)
    default: return RichText.unescaped(value)
    }
  }

  /// An error that names a cell of the current row, such as `AB12`.
  private func cellError(_ column: Int, _ cause: String) -> TableError {
    var letters = [UInt8]()
    var remaining = column
    while remaining > 0 {
      letters.insert(UInt8(ascii: "A") + UInt8((remaining - 1) % 26), at: 0)
      remaining = (remaining - 1) / 26
    }
    return TableError(.content, "cell \(String(decoding: letters, as: UTF8.self))\(row) \(cause)")
  }
}
