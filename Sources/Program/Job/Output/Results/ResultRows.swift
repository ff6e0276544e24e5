import Clockwork
import JSON
import Tables

/// Converts a stream of results into the bytes of an output file, either unchanged or as the chosen fields of each.
package struct ResultRows {
  /// A table without named columns infers them from this many results, which are buffered until then.
  static let sampleResults = 1000
  static let sampleBytes = 4 << 20
  /// Without the UTF-8 byte order mark, Excel decodes non-ASCII characters incorrectly.
  package static let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]
  private static let maxReportedMissing = 10

  private enum State {
    /// No row has been written.
    case sampling(ColumnSample, held: [ArraySlice<UInt8>], heldBytes: Int)
    /// Rows are being written. The sample is nil if the columns were not inferred from one.
    case writing(ResultColumns, ColumnSample?)
    /// Lines go through as they are.
    case passing
  }

  private let format: ResultFormat
  private let hasByteOrderMark: Bool
  private let namedColumns: [String]?
  private let keepsColumns: Bool
  private let hasSites: Bool
  private var state: State
  private var watch: FieldWatch?
  /// Fields that later results have, but that got no column.
  private var missing: [String] = []
  private var hasHeadings = false

  /// - Parameters:
  ///   - columns: the names of the fields, nil for all.
  ///   - hasByteOrderMark: whether CSV begins with a byte order mark.
  ///   - keepsColumns: whether the output begins with the input file's columns, which each result has in `meta`.
  ///   - hasSites: whether the results are those of `crawl FILE`, whose `meta` has those columns under special keys
  ///     (see `SiteCells`).
  init(
    _ format: ResultFormat, columns: [String]?, hasByteOrderMark: Bool, keepsColumns: Bool = false,
    hasSites: Bool = false
  ) {
    self.hasSites = hasSites
    self.format = format
    self.hasByteOrderMark = hasByteOrderMark
    namedColumns = columns
    self.keepsColumns = keepsColumns
    watch = columns.map { FieldWatch($0) }
    if let columns, !keepsColumns {
      state = .writing(ResultColumns(columns), nil)
    } else {
      state = format == .lines && columns == nil ? .passing : .sampling(ColumnSample(), held: [], heldBytes: 0)
    }
  }

  /// Whether lines go through unchanged.
  var isVerbatim: Bool { if case .passing = state { true } else { false } }

  /// - Parameter line: a result without its line break.
  /// - Returns: messages for the user.
  mutating func add(_ line: ArraySlice<UInt8>, into bytes: inout [UInt8]) -> [String] {
    switch state {
    case .passing:
      bytes += line
      bytes.append(UInt8(ascii: "\n"))
      return []
    case .sampling(var sample, var held, let heldBytes):
      state = .passing  // Avoids copy-on-write of the arrays.
      sample.add(JSONValue(trusted: line))
      held.append(line)
      state = .sampling(sample, held: held, heldBytes: heldBytes + line.count)
      if held.count >= Self.sampleResults || heldBytes + line.count >= Self.sampleBytes { chooseColumns(into: &bytes) }
      return watch?.observe(JSONValue(trusted: line)) ?? []
    case .writing(let columns, let sample):
      let result = JSONValue(trusted: line)
      let isCovered = write(result, columns, into: &bytes)
      let lacking = (namedColumns == nil ? sample?.missing(in: result, isCovered: isCovered) : nil) ?? []
      let lackingInput = keepsColumns ? inputColumns(among: sample?.missingInput(in: result) ?? []) : []
      for name in lacking + lackingInput.map({ "meta.\($0.key)" })
      where missing.count < Self.maxReportedMissing && !missing.contains(name) {
        missing.append(name)
      }
      return watch?.observe(result) ?? []
    }
  }

  /// Writes the buffered results, and the headings of a table that has no rows.
  mutating func end(into bytes: inout [UInt8]) -> [String] {
    if case .sampling = state { chooseColumns(into: &bytes) }
    if case .writing(let columns, _) = state, !hasHeadings { writeHeadings(columns, into: &bytes) }
    return (watch?.end() ?? []) + omittedColumns
  }

  /// Warnings about named columns that no result has.
  var emptyColumns: [String] { watch?.warnings ?? [] }

  /// A warning about fields that got no column because the sample lacked them.
  var omittedColumns: [String] {
    guard !missing.isEmpty else { return [] }
    let names = missing.joined(separator: ", ").printable
    return [
      "the columns come from the first results, and later ones have more: \(names). "
        + "List the columns you need with --columns."
    ]
  }

  private mutating func chooseColumns(into bytes: inout [UInt8]) {
    guard case .sampling(let sample, let held, _) = state else { return }
    let input = keepsColumns ? inputColumns(among: sample.input) : []
    let columns = ResultColumns(namedColumns ?? sample.columns.fields.map(\.name), after: input)
    state = .writing(columns, sample)
    for line in held { write(JSONValue(trusted: line), columns, into: &bytes) }
  }

  private func inputColumns(among keys: [String]) -> [(key: String, heading: String)] {
    keys.compactMap { key in (hasSites ? SiteCells.heading(ofKey: key) : key).map { (key, $0) } }
  }

  /// - Returns: false if the result's value may have members without a column.
  @discardableResult
  private mutating func write(_ result: JSONValue, _ columns: ResultColumns, into bytes: inout [UInt8]) -> Bool {
    guard let delimiter = format.delimiter else {
      columns.appendLine(result, to: &bytes)
      return false
    }
    if !hasHeadings { writeHeadings(columns, into: &bytes) }
    return columns.appendRow(result, delimiter: delimiter, to: &bytes)
  }

  private mutating func writeHeadings(_ columns: ResultColumns, into bytes: inout [UInt8]) {
    hasHeadings = true
    guard let delimiter = format.delimiter else { return }
    if hasByteOrderMark { bytes += Self.byteOrderMark }
    columns.appendHeadings(delimiter: delimiter, to: &bytes)
  }
}
