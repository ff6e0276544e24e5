import JSON
import Messages

/// Iterates over the rows of an input file in any supported format: a list, a table, lines of text or JSON.
///
/// Feed it bytes with `append` and `end`, and call `next` to advance. The other members describe the current row and
/// extract its cells for the placeholders, such as `{{url}}`, of the task template.
struct RowSource: Sendable {
  let kind: FileKind
  /// The headings by which placeholders find their cells. A URL list has the single column `url`.
  private(set) var columns = Columns(headings: ["url"], hasHeaderRow: true)
  /// The table's separator and headings; nil if the file is not a table.
  private let shape: TableShape?
  /// Decodes the file's bytes to UTF-8.
  private var textReader: TextReader
  private let encoding: TextEncoding
  /// The decoded chunk that is being parsed, and the read offset in it.
  private var text: ArraySlice<UInt8> = []
  private var offset = 0
  private var hasInputEnded = false

  /// The parsers for delimited text and for JSON. `kind` determines which of them is used.
  private var rowReader: RowReader
  private var jsonRows: JSONRows
  /// The number of title and header rows that remain to be skipped.
  private var rowsToSkip: Int
  /// The current row, if it is JSON.
  private(set) var value = JSONValue.null
  /// The heading above the first URL of a list, if there is one.
  private var listHeading: ArraySlice<UInt8>?
  /// Whether a list's heading can no longer occur. Only a line of words before the first URL is a heading.
  private var hasSeenURL = false
  /// Whether the current row is a single valid URL that needs no escaping.
  private var isPlainURL = false
  /// The column index for each of the template's placeholders.
  private var columnIndexes: [Int] = []
  /// The file's decimal separator, for placeholders with the `|number` function.
  private var decimalMark: DecimalMark
  /// Whether the text comes from a text file, or is CSV that was converted from a workbook's sheet or a sitemap.
  private let origin: TextOrigin
  /// The unique name of each column, used in warnings and as the keys of `allCells`.
  private var cellNames: [String] = []
  /// Whether each line of a list must be a URL. False for a template such as `http://{{1}}/`, which accepts any value.
  private var needsURLs = true
  /// The reason why the current row is invalid regardless of the template.
  private(set) var problem: String?
  /// Whether the template refers to columns only by number, so that a header row can be detected only by heuristics.
  private let guessesHeadings: Bool

  /// - Parameters:
  ///   - text: the beginning of the file, in UTF-8.
  ///   - isNamedTable: whether the file is a sheet or has a table's extension, so that a list's heading names its
  ///     column.
  init(
    _ kind: FileKind, _ encoding: TextEncoding, _ origin: TextOrigin, _ text: ArraySlice<UInt8>, _ isWholeFile: Bool,
    template: RowTemplate?, hasNoHeadings: Bool, isNamedTable: Bool
  ) throws(TableError) {
    let placeholders = template?.requiredPlaceholders ?? []
    self.kind = kind
    self.encoding = encoding
    self.origin = origin
    textReader = TextReader(encoding)
    jsonRows = kind == .rows ? JSONRows(text, width: placeholders.compactMap(\.number).max() ?? 0) : JSONRows()
    decimalMark = DecimalMark(isPoint: origin == .sheet)
    var separator: UInt8?
    var shape: TableShape?
    switch kind {
    case .json, .rows, .tasks: break
    case .lines: columns = Columns(headings: ["line"], hasHeaderRow: true)
    case .list(let listSeparator):
      separator = listSeparator
      hasSeenURL = hasNoHeadings || origin == .sitemap
      listHeading = hasSeenURL ? nil : URLList.heading(text, isWholeFile, listSeparator)
    case .table(let separators):
      let detected =
        origin == .sheet
        ? try TableShape(ofSheet: text, isWholeFile: isWholeFile, template: template, hasNoHeadings)
        : try TableShape(of: text, isWholeFile: isWholeFile, separators: separators, template: template, hasNoHeadings)
      shape = detected
      separator = detected.separator
      columns = detected.columns
    }
    self.shape = shape
    guessesHeadings = !placeholders.isEmpty && placeholders.allSatisfy { $0.number != nil }
    rowReader = RowReader(separator: separator)
    rowReader.isVerbatim = origin != .file
    rowReader.toleratesTextAfterQuote = true
    rowsToSkip = shape.map { $0.rowsAbove + ($0.columns.hasHeaderRow ? 1 : 0) } ?? 0
    cellNames = columns.uniqueNames(count: columns.headings.count)
    if isNamedTable, let listHeading { cellNames = [Heading.normalized(listHeading)] }
  }

  /// Whether the file is converted from another encoding to UTF-8.
  var isTranscoded: Bool { encoding.name != nil }
  var hasHeading: Bool { shape?.columns.hasHeaderRow ?? (listHeading != nil) }
  /// The first row's cells as headings, if this run treats that row as data but an earlier run on the same file may
  /// have treated it as headings. A rerun recognizes the rows that were already sent by hashes that include the
  /// headings.
  var formerColumns: Columns? { shape?.formerColumns }
  /// A heading that resembles the cells below it, and so may be data.
  var doubtfulHeading: ArraySlice<UInt8>? { shape?.doubtfulHeading }

  /// Warnings about the valid rows read so far.
  private(set) var warnings = RowWarnings()

  /// The line in the file on which the current row begins.
  var line: Int { isJSON ? jsonRows.rowLine : rowReader.row.line }

  /// The position of the current row, for messages.
  var position: String { "\(origin.unit) \(line)" + (jsonRows.isDocument ? " (row \(jsonRows.rowNumber))" : "") }

  private var isJSON: Bool { kind == .rows || kind == .tasks }

  /// Resolves the placeholders to column indexes.
  mutating func resolveColumns(_ placeholders: [RowPlaceholder]) throws(TableError) {
    guard shape != nil || isList || kind == .lines else { return }
    columnIndexes = []
    needsURLs = placeholders.isEmpty || placeholders.contains { $0.startsURL || $0.column == "url" }
    for placeholder in placeholders { columnIndexes.append(try columns.index(of: placeholder)) }
  }

  private var isTable: Bool { if case .table = kind { true } else { false } }

  var isList: Bool { if case .list = kind { true } else { false } }

  // MARK: Reading

  mutating func append(_ bytes: ArraySlice<UInt8>) {
    text = textReader.read(bytes)
    offset = text.startIndex
  }

  mutating func end() {
    text = textReader.read([], isLast: true)
    offset = text.startIndex
    hasInputEnded = true
  }

  /// Returns the next chunk of a JSON file that is passed on without being split into rows, transcoded to UTF-8; nil if
  /// no input is left.
  mutating func nextText() throws(TableError) -> [UInt8]? {
    defer { text = [] }
    if text.isEmpty { try checkEncoding(line: nil) }
    return text.isEmpty ? nil : Array(text)
  }

  /// Advances to the next data row. Returns false if more input is needed or the file has ended.
  mutating func next() throws(TableError) -> Bool {
    problem = nil
    if isJSON {
      if let row = try jsonRows.next(in: text, at: &offset) { return setCurrentRow(row) }
      try checkEncoding(line: nil)
      return hasInputEnded ? try jsonRows.end().map { setCurrentRow($0) } ?? false : false
    }
    while try rowReader.next(in: text, at: &offset) { if acceptRecord() { return true } }
    try checkEncoding(line: rowReader.currentLine)
    guard hasInputEnded, try rowReader.end() else { return false }
    return acceptRecord()
  }

  /// Makes a JSON value the current row, and marks it invalid if it is a data row that refers to a secret. Always
  /// returns true.
  private mutating func setCurrentRow(_ row: JSONValue) -> Bool {
    value = row
    problem = jsonRows.problem
    if kind == .rows, SecretPlaceholder.occurrences(in: row) > 0 { problem = SecretPlaceholder.rejectionMessage }
    return true
  }

  /// Throws if decoding stopped at a byte that is invalid in the file's encoding.
  private func checkEncoding(line: Int?) throws(TableError) {
    guard let invalidByte = textReader.invalidByte else { return }
    let byte = "0x" + (invalidByte < 16 ? "0" : "") + String(invalidByte, radix: 16)
    throw TableError(
      .content,
      "\(line.map { "line \($0): " } ?? "")the byte \(byte) is not valid in \(textReader.encoding.name ?? "UTF-8"), "
        + "the encoding that the file starts in: the file mixes encodings or is corrupt. Save it again as UTF-8")
  }

  /// Validates the current record and returns whether it is a data row, valid or not. Headings, comments, totals and
  /// empty records are not data rows.
  private mutating func acceptRecord() -> Bool {
    guard rowsToSkip == 0 else {
      rowsToSkip -= 1
      return false
    }
    if origin == .sheet, isTotalsRow {
      let position = position
      warnings.totals.add(position)
      return false
    }
    if isList {
      guard acceptListRecord() else { return false }
    } else {
      let filled = rowReader.row.filledCount
      guard filled > 0 else { return false }
      if let maxCells = shape?.maxCells, filled > maxCells {
        problem =
          "the row has \(filled) cells but the header has \(maxCells): a cell that contains a "
          + "\(FileDescription.noun(of: rowReader.separator)) must be quoted"
      }
    }
    if SecretPlaceholder.occurrences(in: rowReader.row.text[...]) > 0 { problem = SecretPlaceholder.rejectionMessage }
    problem = rowReader.row.problem ?? problem
    return true
  }

  /// Whether the row is a workbook table's totals row. Totals that are only in unused columns do not count, unless the
  /// used columns are empty.
  private var isTotalsRow: Bool {
    func isTotal(_ index: Int) -> Bool { CellMark(of: rowReader.row[index]) == .total }
    guard (0..<rowReader.row.count).contains(where: isTotal) else { return false }
    let used = columnIndexes.isEmpty ? [0] : columnIndexes
    return used.contains(where: isTotal) || used.allSatisfy { Whitespace.isBlank(rowReader.row[$0]) }
  }

  /// Records a warning if the current row fills a placeholder with a formula error such as `#N/A`.
  mutating func checkForErrorCells() {
    guard isTable, let index = columnIndexes.first(where: { RowWarnings.isFormulaError(rowReader.row[$0]) }) else {
      return
    }
    let example =
      "\(position) has \(String(decoding: rowReader.row[index], as: UTF8.self)) in column '\(cellNames[index])'"
    warnings.errorCells.add(example)
  }

  /// The part of `acceptRecord` for a URL list. Returns false for the heading, comments and empty lines.
  private mutating func acceptListRecord() -> Bool {
    let isFirst = !hasSeenURL
    isPlainURL = rowReader.row.count == 1 && RequestURL.isPlain(rowReader.row[0])
    if !isPlainURL {
      switch URLLine(rowReader.row[0]) {
      case .url(let url):
        // The parsed URL is longer than the line only if `http://` was added.
        guard needsURLs, url.count > Whitespace.trimmed(rowReader.row[0]).count else { break }
        warnings.addedSchemes.add(URLLine.quoted(url[...]))
      case .skipped:
        // A sitemap has no comments, and a row is not empty if a later cell is filled.
        guard origin == .sitemap || Whitespace.isBlank(rowReader.row[0]) && rowReader.row.filledCount > 0 else {
          return false
        }
        problem = "the URL is missing"
      case .invalid(let reason):
        hasSeenURL = true
        if isFirst, URLList.isHeading(rowReader.row[0]) { return false }
        if needsURLs { problem = reason }
      }
    }
    hasSeenURL = true
    return true
  }

  // MARK: The current row's content

  /// The current row of a list, if it is a single valid URL that needs no escaping.
  var plainURL: ArraySlice<UInt8>? { isPlainURL ? rowReader.row[0] : nil }

  /// A hash of the row's exact content, by which a rerun recognizes rows that were already sent.
  func contentHash(_ digest: RowDigest) -> OnceKey { isJSON ? digest.exact(value) : digest.exact(rowReader.row) }

  /// A hash of the row that ignores how numbers and dates are formatted, so that a rerun can recognize the row after a
  /// spreadsheet has saved the file again. `order` collects whether the dates put the day or the month first.
  func normalized(_ digest: RowDigest, _ order: inout DateOrder) -> NormalizedRow {
    if kind == .tasks { return RowDigest.normalized(task: value, &order) }
    return isJSON ? digest.normalized(value, &order) : digest.normalized(rowReader.row, &order)
  }

  /// The key of a list's only column in `allCells`.
  var listColumn: String { cellNames.first ?? "url" }

  /// Returns a JSON array with the row's value for each placeholder.
  ///
  /// - Parameter first: the index of the first of these placeholders among those passed to `resolveColumns`.
  func values(for placeholders: [RowPlaceholder], from first: Int = 0) throws(TableError) -> JSONValue {
    var writer = JSONWriter(appendingTo: [UInt8(ascii: "[")])
    for (number, placeholder) in placeholders.enumerated() {
      if origin == .sheet, isUncomputed(columnIndexes[first + number]) {
        throw UncomputedCells.error(column: placeholder.column)
      }
      switch kind {
      case .json, .tasks: break
      case .lines, .list:
        try RowFiller.write(Whitespace.trimmed(rowReader.row[0]), for: placeholder, decimalMark, into: &writer)
      case .table:
        try RowFiller.write(cell(columnIndexes[first + number]), for: placeholder, decimalMark, into: &writer)
      case .rows:
        guard jsonRows.problem == nil, let cell = value.cell(placeholder.column, number: placeholder.number) else {
          throw TableError(.content, "the row has no '\(placeholder.column)'")
        }
        try RowFiller.write(cell, for: placeholder, decimalMark, into: &writer)
      }
    }
    return JSONValue(trusted: (writer.bytes + [UInt8(ascii: "]")])[...])
  }

  /// Whether a workbook cell has a formula whose result was never calculated.
  private func isUncomputed(_ index: Int) -> Bool {
    origin == .sheet && CellMark(of: rowReader.row[index]) == .uncomputed
  }

  /// Returns the cell that fills a placeholder.
  ///
  /// - Parameter number: the placeholder's index among those passed to `resolveColumns`.
  func cell(ofPlaceholder number: Int) -> ArraySlice<UInt8> { isTable ? cell(columnIndexes[number]) : rowReader.row[0] }

  /// Returns a column's cell. In a text file, a leading apostrophe that only escapes a formula is removed.
  func cell(_ index: Int) -> ArraySlice<UInt8> {
    origin == .file ? FormulaEscape.removed(from: rowReader.row[index]) : text(ofCell: index)
  }

  /// The row as an object, with every cell as it was written.
  var allCells: JSONValue {
    if value.kind == .object { return .writing { $0.value(value) } }
    return .object { writer in
      if isJSON {
        guard let elements = value.elements else { return value.isNull ? () : writer.member("url", value) }
        for (index, element) in elements.enumerated() { writer.member("\(index + 1)", element) }
        return
      }
      let count = rowReader.row.filledCount
      let names =
        count > cellNames.count ? Columns(headings: cellNames, hasHeaderRow: true).uniqueNames(count: count) : cellNames
      for (index, name) in names.enumerated() {
        writer.member(name, String(decoding: text(ofCell: index), as: UTF8.self))
      }
    }
  }

  /// The cell as written, without the marker that the conversion of a sheet appends to totals and uncalculated
  /// formulas.
  private func text(ofCell index: Int) -> ArraySlice<UInt8> {
    origin == .sheet ? CellMark.text(of: rowReader.row[index]) : rowReader.row[index]
  }

  /// Writes the row as an item for a pool, which later combines items into tasks.
  func writeItem(_ writer: inout JSONWriter) throws(TableError) {
    if let index = (0..<rowReader.row.count).first(where: isUncomputed) {
      throw UncomputedCells.error(column: "\(index + 1)")
    }
    switch kind {
    case .json, .rows, .tasks: writer.value(value)
    // No scheme is added, because the pool's template may put a prefix before the item.
    case .list, .lines: writer.string(String(decoding: Whitespace.trimmed(rowReader.row[0]), as: UTF8.self))
    case .table:
      writer.object { writer in
        for number in 0..<max(columns.headings.count, rowReader.row.filledCount) {
          let heading = number < columns.headings.count ? columns.headings[number] : ""
          let cell = cell(number)
          guard !heading.isEmpty || !cell.isEmpty else { continue }
          writer.member(heading.isEmpty ? "\(number + 1)" : heading, String(decoding: cell, as: UTF8.self))
        }
      }
    }
  }
}

// MARK: The file's beginning

extension RowSource {
  /// Detects the decimal separator from the first rows of the columns that are converted with `|number`.
  mutating func learnDecimals(_ text: ArraySlice<UInt8>, _ placeholders: [RowPlaceholder]) {
    let columns = placeholders.indices.filter { placeholders[$0].makesNumber && shape != nil }.map { columnIndexes[$0] }
    guard !columns.isEmpty else { return }
    var reader = rowReader
    var next = text.startIndex
    var rows = 0
    while rows < 10_000, (try? reader.next(in: text, at: &next)) == true {
      rows += 1
      guard rows > rowsToSkip else { continue }
      for column in columns { decimalMark.learn(from: reader.row[column]) }
    }
  }

  /// Returns the first `count` valid rows of a JSON file, from its beginning `text`, without advancing this source.
  func firstValues(_ count: Int, in text: ArraySlice<UInt8>, _ isWholeFile: Bool) throws(TableError) -> [JSONValue] {
    var lines = jsonRows
    var next = text.startIndex
    var values: [JSONValue] = []
    do throws(TableError) {
      while values.count < count, let row = try lines.next(in: text, at: &next) {
        if lines.problem == nil { values.append(row) }
      }
      while values.count < count, isWholeFile || lines.isDocument, let row = try lines.end() {
        if lines.problem == nil { values.append(row) }
      }
    } catch {
      // The text may end within a document, and a real error is reported when its row is read.
      if values.isEmpty { throw error }
    }
    return values
  }

  /// Detects the column that holds the URLs. Returns nil if the file has no columns to choose from.
  func urlColumn(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool) throws(TableError) -> URLColumn? {
    if kind == .rows { return try URLColumn(ofJSON: firstValues(TableLimits.sampledRows, in: text, isWholeFile)) }
    guard let shape else { return nil }
    let line = text.drop { Whitespace.isSpaceOrControl($0) }.prefix { $0 != 0x0a && $0 != 0x0d }
    return try URLColumn(of: shape, table: description.table(shape), firstLine: line)
  }

  private var description: FileDescription {
    FileDescription(kind: kind, shape: shape, encoding: encoding, origin: origin)
  }

  /// The detected format, as a noun phrase for the user; nil for JSON that is sent unchanged.
  var formatDescription: String? {
    description.summary(listHeading: listHeading, needsURLs: needsURLs, guessesHeadings: guessesHeadings)
  }
}
