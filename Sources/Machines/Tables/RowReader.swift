/// An incremental parser for delimited text: RFC 4180 CSV and its common variations.
///
/// - Rows end with a line feed, a carriage return, or both. A line break inside a quoted cell belongs to the cell, and
///   is normalized to one line feed.
/// - Spaces between a separator and a quote are not part of the cell. A quote inside an unquoted cell is an ordinary
///   character, as in `5" pipe`.
/// - Text after a closing quote is an error, because the end of the cell is then ambiguous.
package struct RowReader: Sendable {
  private enum State: Equatable {
    /// In unquoted text, inside quotes, and after a quote that either closes the cell or is the first of a doubled
    /// quote.
    case plain, quoted, afterQuote
    /// In the remainder of a line that has text after a closing quote.
    case malformed(isInQuotes: Bool)
  }

  /// The cell delimiter; nil if each row is a single cell.
  package let separator: UInt8?
  private let hasQuotes: Bool
  /// Whether line breaks in a quoted cell are kept unchanged and not counted, so that `line` counts rows. This is for
  /// CSV that was converted from a sheet or a sitemap.
  var isVerbatim = false
  /// Whether text after a closing quote only marks the row as invalid (`row.problem`) instead of throwing, so that
  /// later rows can still be read. This applies only if the row certainly ends on the same line.
  var toleratesTextAfterQuote = false
  private var state = State.plain
  package private(set) var row = TableRow()
  private var isRowComplete = false
  private var line = 1
  /// The line on which the current quoted cell opened.
  private var quoteLine = 1
  /// The offset in `row.text` at which the quoted cell's text ends.
  private var quoteEnd = 0
  /// Whether the last byte was a carriage return, so that a following line feed is part of the same line break.
  private var isAfterReturn = false

  /// - Parameter hasQuotes: false to treat quotes as ordinary characters.
  package init(separator: UInt8?, hasQuotes: Bool = true) {
    self.separator = separator
    self.hasQuotes = hasQuotes
  }

  /// The line that is being read.
  package var currentLine: Int { line }

  /// Reads up to the end of the next row.
  ///
  /// - Parameter next: the offset at which to resume, which is advanced. Pass the same `text` until this returns false.
  /// - Returns: true if `row` is complete, even if it is empty; false if `text` is consumed.
  package mutating func next(in text: ArraySlice<UInt8>, at next: inout Int) throws(TableError) -> Bool {
    startRow()
    let span = text.span
    var offset = next - text.startIndex
    defer { next = text.startIndex + offset }
    while offset < span.count {
      let start = offset
      // Copy a run of ordinary bytes at once. Only the byte that ends the run goes through the state machine.
      switch state {
      case .plain: while offset < span.count, !endsRun(span[offset]) { offset &+= 1 }
      case .quoted: while offset < span.count, !endsQuotedRun(span[offset]) { offset &+= 1 }
      case .afterQuote, .malformed: break
      }
      if offset > start {
        row.append(text[(text.startIndex + start)..<(text.startIndex + offset)])
        isAfterReturn = false
        guard row.text.count <= TableLimits.maxRowBytes else { throw tooLong() }
        if offset == span.count { return false }
      }
      offset &+= 1
      if try consume(span[offset - 1]) { return true }
    }
    return false
  }

  /// Ends the input. Returns whether `row` holds a final row that had no trailing line break.
  package mutating func end() throws(TableError) -> Bool {
    startRow()
    if state == .quoted {
      throw TableError(
        line: quoteLine,
        "a quoted cell has no closing quote. A literal quote is written twice, in "
          + #"a cell with quotes of its own: """Hello"", she said""#)
    }
    if state == .malformed(isInQuotes: true) { throw TableError(line: line, row.problem ?? "") }
    // There is no final row if nothing was read since the last line break.
    guard row.problem != nil || row.count > 0 || row.openCellStart < row.text.count || state == .afterQuote else {
      return false
    }
    try endCell()
    isRowComplete = true
    return true
  }

  /// Clears `row` if it still holds the row that the previous call completed.
  private mutating func startRow() {
    guard isRowComplete else { return }
    isRowComplete = false
    row.clear()
    row.line = line
  }

  private static let quote = UInt8(ascii: "\"")
  private static let lineFeed: UInt8 = 0x0a
  private static let `return`: UInt8 = 0x0d

  @inline(__always)
  private func endsRun(_ byte: UInt8) -> Bool {
    byte == separator || byte == Self.lineFeed || byte == Self.return || byte == Self.quote
  }

  @inline(__always)
  private func endsQuotedRun(_ byte: UInt8) -> Bool {
    byte == Self.quote || byte == Self.lineFeed || byte == Self.return
  }

  /// Handles one byte that may change the state, and returns whether the row is complete.
  private mutating func consume(_ byte: UInt8) throws(TableError) -> Bool {
    let isSecondOfBreak = isAfterReturn && byte == Self.lineFeed
    isAfterReturn = byte == Self.return
    if isSecondOfBreak { return false }
    switch state {
    case .quoted:
      if byte == Self.quote {
        state = .afterQuote
        quoteEnd = row.text.count
      } else if isVerbatim {
        row.append(byte)
        isAfterReturn = false
      } else {
        row.append(Self.lineFeed)
        line += 1
      }
    case .malformed(let isInQuotes):
      guard byte != Self.lineFeed, byte != Self.return else {
        if isInQuotes { throw TableError(line: line, row.problem ?? "") }
        return try consumeAfterCell(byte)
      }
      if byte == Self.quote { state = .malformed(isInQuotes: !isInQuotes) }
      row.append(byte)
      guard row.text.count <= TableLimits.maxRowBytes else { throw tooLong() }
    // Two adjacent quotes are one literal quote.
    case .afterQuote where byte == Self.quote && quoteEnd == row.text.count:
      row.append(byte)
      state = .quoted
    case .plain where byte == Self.quote:
      if hasQuotes, row.text[row.openCellStart...].allSatisfy({ $0 == 0x20 }) {
        row.truncate(to: row.openCellStart)
        state = .quoted
        quoteLine = line
      } else {
        row.append(byte)
      }
    case .plain, .afterQuote: return try consumeAfterCell(byte)
    }
    return false
  }

  /// Handles the byte after a cell's text: a line break, a separator, or stray text after a closing quote.
  private mutating func consumeAfterCell(_ byte: UInt8) throws(TableError) -> Bool {
    if byte == Self.lineFeed || byte == Self.return {
      try endCell()
      isRowComplete = true
      line += 1
      return true
    }
    if byte == separator {
      try endCell()
      return false
    }
    // Spaces after a closing quote are appended temporarily, so that a later quote is not read as a doubled quote.
    if byte != 0x20 {
      guard toleratesTextAfterQuote, quoteLine == line else { throw TableError(line: line, textAfterQuoteMessage) }
      row.problem = textAfterQuoteMessage
      state = .malformed(isInQuotes: byte == Self.quote)
    }
    row.append(byte)
    return false
  }

  private mutating func endCell() throws(TableError) {
    if state == .afterQuote { row.truncate(to: quoteEnd) }
    state = .plain
    row.endCell()
    guard row.count <= TableLimits.maxColumns else {
      throw TableError(line: row.line, "a row may have at most \(TableLimits.maxColumns) cells")
    }
  }

  private func tooLong() -> TableError {
    let cause = state == .quoted ? "; the quote opened on line \(quoteLine) may be unclosed" : ""
    return TableError(line: row.line, "a row must not exceed 1 MiB\(cause)")
  }

  private var textAfterQuoteMessage: String {
    "unexpected text after the closing quote of cell \(row.count + 1). A quote inside a quoted cell is "
      + #"written twice: "5"" pipe""#
  }
}
