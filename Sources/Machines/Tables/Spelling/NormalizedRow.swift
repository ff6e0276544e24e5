import Messages

/// A digest of a table row that stays the same when a spreadsheet saves the file and reformats its numbers, dates and
/// booleans. A job (a resumable run of the command-line client) stores these digests, so that a rerun does not send a
/// row again merely because `2026-04-03` became `4/3/2026`. Changing the algorithm would break that.
///
/// Some differences may or may not be formatting: the order of day and month, dropped seconds, and `1.10` versus `1.1`.
/// `key` ignores them, and small checksums record them, so that the caller can choose how strictly to compare.
package struct NormalizedRow: Hashable, Sendable {
  /// How a row writes numbers that are too long for a spreadsheet, such as barcodes.
  package enum LongNumbers: UInt8, Sendable {
    case absent, exact
    /// At least one long number was rounded to scientific notation, such as `1.23457E+11`.
    case rounded
  }

  /// A hash that is equal for all rows that may differ only in formatting; zero if it was not computed.
  package private(set) var key: UInt64 = 0
  /// `key` ignores which of a date's two numbers is the day. These checksums record it: the first with ambiguous dates
  /// read day first, and the second with them read month first.
  private var dayFirst: UInt16 = 0
  private var monthFirst: UInt16 = 0
  /// Checksums of the seconds in dates and of the trailing zeros in fractions, both of which `key` ignores.
  private var seconds: UInt16 = 0
  private var trailingZeros: UInt8 = 0
  package private(set) var longNumbers = LongNumbers.absent

  package init() {}

  /// Restores a digest from its stored `key` and `details`.
  package init(key: UInt64, details: UInt64) {
    func field<Field: FixedWidthInteger>(_ bit: Int) -> Field { Field(truncatingIfNeeded: details >> bit) }
    self.key = key
    dayFirst = field(0)
    monthFirst = field(16)
    trailingZeros = field(32)
    seconds = field(48)
    longNumbers = LongNumbers(rawValue: field(40)) ?? .absent
  }

  /// All fields except `key`, packed for storage.
  package var details: UInt64 {
    let dates = UInt64(dayFirst) | UInt64(monthFirst) << 16 | UInt64(seconds) << 48
    return dates | UInt64(trailingZeros) << 32 | UInt64(longNumbers.rawValue) << 40
  }

  /// Resolves the row's ambiguous dates, if its file uses exactly one order of day and month.
  package func resolved(by order: DateOrder) -> NormalizedRow {
    var row = self
    if order == .dayFirst { row.monthFirst = dayFirst }
    if order == .monthFirst { row.dayFirst = monthFirst }
    return row
  }

  package var ignoringTrailingZeros: NormalizedRow {
    var row = self
    row.trailingZeros = 0
    return row
  }

  /// The digest without the seconds of its dates, which Excel's default date and time format drops.
  package var withoutSeconds: NormalizedRow {
    var row = self
    row.seconds = 0
    return row
  }

  /// The digest under each order of day and month. Two rows may be the same if they have one of these digests in
  /// common.
  package var readings: [NormalizedRow] { [.dayFirst, .monthFirst].map(ignoringTrailingZeros.resolved) }

  /// Adds a cell to the digest.
  ///
  /// - Parameters:
  ///   - seed: identifies the cell's column.
  ///   - order: updated if the cell is a date that proves the order of day and month.
  package mutating func add(_ cell: ArraySlice<UInt8>, seed: UInt64, order: inout DateOrder) {
    var text = cell.allSatisfy { $0 < 0x80 } ? Whitespace.trimmed(cell) : Self.composed(cell)
    guard !text.isEmpty else { return }
    // The column's weight in the checksums. It is odd, so that it is never zero.
    let weight = UInt16(truncatingIfNeeded: seed) | 1
    let unit = text.suffix(text.last == UInt8(ascii: "%") ? 1 : 0)
    if let number = SpreadsheetNumber(text.dropLast(unit.count)) {
      text = number.canonical[...] + unit
      trailingZeros &+= UInt8(truncatingIfNeeded: Int(weight) &* number.trailingZeros)
      if number.isLong, longNumbers == .absent { longNumbers = .exact }
    } else if SpreadsheetNumber.isRounded(text) {
      longNumbers = .rounded
    } else if let date = SpreadsheetDate(text) {
      // Sort the day and the month, so that `key` ignores their order. The leading NUL distinguishes a date from text.
      text = ArraySlice(
        "\0\(date.year) \(min(date.day, date.month)) \(max(date.day, date.month)) \(date.secondOfDay / 60)".utf8)
      seconds &+= weight &* UInt16(date.secondOfDay % 60)
      // A checksum gains the column's weight if, in its reading, the day is the smaller of the two numbers. The parser
      // puts the day first in an ambiguous date, so the month-first reading swaps the numbers of such a date.
      if date.day < date.month { dayFirst &+= weight }
      if date.isAmbiguous ? date.month < date.day : date.day < date.month { monthFirst &+= weight }
      order.formUnion(date.order)
    } else if let second = SpreadsheetDate.seconds(text) {
      text = ArraySlice("\0\(second)".utf8)
    } else if let word = ["true", "false"].first(where: { $0.utf8.elementsEqual(text.lazy.map { $0 | 0x20 }) }) {
      text = ArraySlice(word.utf8)
    }
    key &+= TaskKey.mix(seed ^ TaskKey(text).hash)
  }

  /// Returns the cell in Unicode NFC, without surrounding whitespace.
  private static func composed(_ cell: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var text = String(decoding: cell, as: UTF8.self).unicodeScalars.drop(while: \.properties.isWhitespace)
    while text.last?.properties.isWhitespace == true { text.removeLast() }
    var bytes: [UInt8] = []
    // The standard library has no other access to its normalization, and Foundation's would load ICU.
    String(text)._withNFCCodeUnits { bytes.append($0) }
    return bytes[...]
  }
}
