/// The layout of a table, detected from its first rows: the cell separator, the header row and the columns.
///
/// Detection also uses the task template, whose placeholders refer to columns by heading (`{{url}}`) or number
/// (`{{2}}`).
struct TableShape: Sendable {
  let separator: UInt8?
  /// The number of rows, including empty ones, to skip before the header row or, without one, the first data row.
  let rowsAbove: Int
  let columns: Columns
  /// The maximum number of cells in a valid row. A longer row has a cell that was split at an unquoted separator.
  let maxCells: Int
  /// The first rows of data, without empty ones.
  let sample: [TableRow]
  /// Whether any of the first rows begins with a URL.
  let hasURLs: Bool
  /// The first row's cells as headings, if this run treats that row as data but an earlier run on the same file may not
  /// have. That happens if the earlier run used version 0.6.0, or ran without `--no-headings`. A rerun recognizes the
  /// rows that were already sent by hashes that include the headings, so it needs these too.
  private(set) var formerColumns: Columns?
  /// A heading that resembles the cells below it, and so may be data.
  private(set) var doubtfulHeading: ArraySlice<UInt8>?

  /// The default candidates for the separator.
  static let separators: [UInt8] = [UInt8(ascii: "\t"), UInt8(ascii: ";"), UInt8(ascii: "|"), UInt8(ascii: ",")]

  /// - Parameters:
  ///   - text: the beginning of the file, in UTF-8.
  ///   - isWholeFile: whether `text` is the entire file.
  ///   - separators: the candidate separators.
  ///   - template: names the required columns.
  ///   - hasNoHeadings: whether the first row is data, regardless of how it looks.
  /// - Throws: if none of the first rows has the required columns.
  init(
    of text: ArraySlice<UInt8>, isWholeFile: Bool, separators: [UInt8] = Self.separators, template: RowTemplate? = nil,
    _ hasNoHeadings: Bool = false
  ) throws(TableError) {
    if let (separator, length) = Self.declaredSeparator(text) {
      let sample = Sample(text.dropFirst(length), isWholeFile, separator)
      self = try Self.shape(sample, template, above: 1, hasNoHeadings)
      return
    }
    let samples = separators.map { Sample(text, isWholeFile, $0) }
    let unseparated = Sample(text, isWholeFile, nil)
    let requiredHeadings = template?.requiredHeadings ?? []
    // The best evidence for a separator is that it yields the headings that the template expects.
    let fitting =
      requiredHeadings.isEmpty
      ? []
      : samples.filter { sample in
        // A header row with one cell is not evidence, because a separator in later rows is then part of the cells.
        sample.headerRowIndex(requiredHeadings).map { sample.rows[$0].count > 1 } ?? false
      }
    let best = (fitting.isEmpty ? samples : fitting).max { $0.regularity < $1.regularity }
    // Without that evidence, split rows only if the unsplit rows lack the headings and a separator gives regular rows.
    let isSeparated =
      !fitting.isEmpty || unseparated.headerRowIndex(requiredHeadings) == nil && (best?.regularity ?? 0) > 0
    self = try Self.shape(isSeparated ? best ?? unseparated : unseparated, template, above: 0, hasNoHeadings)
  }

  /// Detects the layout of a workbook's sheet that was converted to comma-separated text.
  init(
    ofSheet text: ArraySlice<UInt8>, isWholeFile: Bool, template: RowTemplate? = nil, _ hasNoHeadings: Bool = false
  ) throws(TableError) {
    self = try Self.shape(
      Sample(text, isWholeFile, UInt8(ascii: ","), isSheet: true), template, above: 0, hasNoHeadings)
  }

  /// - Parameters:
  ///   - above: the number of lines before the sample, which is 1 after a `sep=` line.
  ///   - row: the index in the sample of the header row or, without one, of the first data row.
  private init(_ sample: Sample, above: Int, _ row: Int, _ columns: Columns) {
    separator = sample.separator
    rowsAbove = above + row
    self.columns = columns
    maxCells = columns.hasHeaderRow && !sample.isSheet ? sample.rows[row].count : TableLimits.maxColumns
    self.sample = sample.rows.dropFirst(columns.hasHeaderRow ? row + 1 : row).filter { $0.filledCount > 0 }
    hasURLs = sample.rows.contains { URLLine.looksLikeURL($0[0]) }
  }

  /// Parses a first line such as `sep=;`, which Excel obeys and hides. `length` includes the line break.
  private static func declaredSeparator(_ text: ArraySlice<UInt8>) -> (separator: UInt8, length: Int)? {
    let line = text.prefix { $0 != 0x0a && $0 != 0x0d }
    let bare = line.filter { $0 != UInt8(ascii: "\"") }
    guard bare.count == 5, String(decoding: bare.prefix(4), as: UTF8.self).lowercased() == "sep=" else { return nil }
    let end = text[line.endIndex...]
    return (bare[4], line.count + (end.starts(with: [0x0d, 0x0a]) ? 2 : min(1, end.count)))
  }

  /// Decides whether the sampled rows have a header row, and where the table begins.
  private static func shape(
    _ sample: Sample, _ template: RowTemplate?, above: Int, _ hasNoHeadings: Bool
  ) throws(TableError) -> TableShape {
    let requiredHeadings = template?.requiredHeadings ?? []
    let start = sample.firstNonTitleRow
    guard sample.rows.indices.contains(start) else { throw TableError(.content, "it contains no rows") }
    // The candidate for the header row.
    let row = hasNoHeadings ? start : sample.headerRowIndex(requiredHeadings) ?? start
    // If the template names no headings, the candidate may be data, and only its appearance can decide.
    let isData =
      requiredHeadings.isEmpty && (sample.isClearlyData(row) || sample.resemblesDataRows(row) || sample.hasHost(row))
    // If the template refers to columns only by number, the row also counts as data if one of its cells looks like the
    // ids in the cells below it.
    let usesOnlyColumnNumbers =
      requiredHeadings.isEmpty && sample.isReadByNumber(row, with: template?.placeholders ?? [])
    func hasID(_ row: Int) -> Bool { usesOnlyColumnNumbers && sample.idColumns(row).contains(where: \.beginsWithID) }
    guard hasNoHeadings || isData || hasID(row) else {
      // The candidate is the header row. Looking up each required heading throws if it is missing.
      var shape = TableShape(sample, above: above, row, sample.columns(namedBy: row))
      for placeholder in requiredHeadings { _ = try shape.columns.index(of: placeholder) }
      if usesOnlyColumnNumbers {
        shape.doubtfulHeading = sample.idColumns(row).lazy.compactMap(\.possibleDataCell).first
      }
      return shape
    }
    // A table without headings has no title rows either, so an earlier row with fewer cells may be data.
    let first =
      (0..<row).first {
        sample.rows[$0].filledCount > 0
          && (hasNoHeadings || sample.isClearlyData($0) || sample.hasHost($0) || hasID($0))
      } ?? row
    let columns = Columns(headings: Array(repeating: "", count: sample.width(from: first)), hasHeaderRow: false)
    for placeholder in requiredHeadings { _ = try columns.index(of: placeholder) }
    var shape = TableShape(sample, above: above, first, columns)
    if !isData, usesOnlyColumnNumbers { shape.formerColumns = sample.columns(namedBy: row) }
    return shape
  }
}

/// The first rows of a file, parsed with one candidate separator.
private struct Sample {
  let separator: UInt8?
  /// Whether the rows come from a workbook. Its cells cannot be split by mistake, so a cell without a heading is a
  /// column too.
  let isSheet: Bool
  private(set) var rows: [TableRow] = []

  init(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool, _ separator: UInt8?, isSheet: Bool = false) {
    self.separator = separator
    self.isSheet = isSheet
    var reader = RowReader(separator: separator)
    var next = text.startIndex
    // A parse error only ends the sample. It is reported later, when its row is read.
    while rows.count < TableLimits.sampledRows {
      guard let isRow = try? reader.next(in: text, at: &next) else { return }
      if !isRow { break }
      rows.append(reader.row)
    }
    if isWholeFile, next == text.endIndex, (try? reader.end()) == true { rows.append(reader.row) }
  }

  /// A score for this separator: the fraction of rows that have the most common cell count, starting at the first such
  /// row. The score is 0 if most rows have one cell or there is no consistent count.
  var regularity: Double {
    let counts = rows.filter { $0.filledCount > 0 }.map(\.count)
    var tally: [Int: Int] = [:]
    for count in counts where count > 1 { tally[count, default: 0] += 1 }
    guard let usual = tally.max(by: { ($0.value, $0.key) < ($1.value, $1.key) })?.key,
      let first = counts.firstIndex(of: usual), first < TableLimits.maxRowsAboveHeadings
    else { return 0 }
    let share = Double(tally[usual] ?? 0) / Double(counts.count - first)
    // `usual` is the most common cell count, and `first` is the first row that has it. More than half of the rows from
    // there on must have that count, and they must outnumber the rows before `first`. Otherwise the separator is
    // probably cell content, because a real one is in the header row too. Each row before `first` costs 0.01, up to
    // 0.1, so that the separator that starts earlier wins a tie.
    return share > 0.5 && (first == 0 || (tally[usual] ?? 0) > first) ? share - Double(min(first, 10)) / 100 : 0
  }

  /// The index of the first row that has all these headings. Falls back to a case-insensitive search below any title
  /// rows.
  func headerRowIndex(_ names: [RowPlaceholder]) -> Int? {
    guard !names.isEmpty else { return nil }
    func search(from first: Int, _ fold: (String) -> String) -> Int? {
      rows.prefix(TableLimits.maxRowsAboveHeadings).dropFirst(first).firstIndex { row in
        guard row.filledCount > 0 else { return false }
        let cells = Set(row.cells.prefix(TableLimits.maxColumns).map { fold(Heading.normalized($0)) })
        return names.allSatisfy { cells.contains(fold($0.column)) }
      }
    }
    return search(from: 0) { $0 } ?? search(from: firstNonTitleRow) { $0.lowercased() }
  }

  /// The index of the first row that is not a title. In a multi-column table, a title is a row with at most one filled
  /// cell.
  var firstNonTitleRow: Int {
    let isWide = rows.contains { $0.filledCount > 1 }
    let first = rows.prefix(TableLimits.maxRowsAboveHeadings).firstIndex { row in
      isWide ? row.cells.count { !Whitespace.isBlank($0) } > 1 : row.filledCount > 0
    }
    return first ?? rows.firstIndex { $0.filledCount > 0 } ?? 0
  }

  /// The largest number of cells, ignoring trailing blank ones, in any row from `row` on.
  func width(from row: Int) -> Int { rows[row...].map(\.filledCount).max() ?? 0 }

  /// The columns, with `row` as the header row. Cells beyond the headings are an error in their own row, except in a
  /// sheet, where they are columns without a heading.
  func columns(namedBy row: Int) -> Columns {
    let count = isSheet ? width(from: row) : min(width(from: row), rows[row].count)
    return Columns(headings: (0..<count).map { Heading.normalized(rows[row][$0]) }, hasHeaderRow: true)
  }

  /// Whether the template refers to columns only by number, and no cell of `row` is a heading for URLs. In a flow (a
  /// multi-step task), named placeholders are the flow's own variables, unless `row` has those headings.
  func isReadByNumber(_ row: Int, with placeholders: [RowPlaceholder]) -> Bool {
    let headings = rows[row].cells.map { Heading.normalized($0) }
    return placeholders.contains { $0.number != nil }
      && !placeholders.contains { $0.number == nil && headings.contains($0.column) }
      && !headings.contains(where: Columns.namesURL)
  }

  /// For each cell of the row, a comparison with the cells below it that shows whether the cell is an id or a heading.
  func idColumns(_ row: Int) -> [IDColumn] { IDColumn.all(first: rows[row], below: rows[(row + 1)...]) }

  /// Whether the row looks like data: it has an email address, or its cells with digits follow the same pattern as the
  /// cells below them.
  func resemblesDataRows(_ row: Int) -> Bool {
    let cells = rows[row].cells.map { Whitespace.trimmed($0) }
    if cells.contains(where: Self.isEmailAddress) { return true }
    if cells.contains(where: { Columns.namesURL(Heading.normalized($0)) }) { return false }
    let below = rows[(row + 1)...].lazy.filter { $0.filledCount > 0 }.prefix(3)
    let numbered = cells.indices.filter { cells[$0].contains { $0 &- 0x30 < 10 } && !Self.isYear(cells[$0]) }
    return !numbered.isEmpty && !below.isEmpty
      && numbered.allSatisfy { column in
        below.allSatisfy { Self.pattern(of: Whitespace.trimmed($0[column])) == Self.pattern(of: cells[column]) }
      }
  }

  /// Whether the row has a URL or host in a column of URLs or hosts. A heading such as `value.status` looks like a host
  /// too, but the cells below it do not.
  func hasHost(_ row: Int) -> Bool {
    let below = rows[(row + 1)...].filter { $0.filledCount > 0 }.prefix(3)
    return (0..<rows[row].count).contains { column in
      URLLine.looksLikeURL(rows[row][column]) && (below.isEmpty || below.contains { URLLine.looksLikeURL($0[column]) })
    }
  }

  private static func isEmailAddress(_ cell: ArraySlice<UInt8>) -> Bool {
    guard let at = cell.firstIndex(of: UInt8(ascii: "@")), at > cell.startIndex else { return false }
    return cell[at...].contains(UInt8(ascii: ".")) && !cell.contains(0x20)
  }

  /// Whether the cell is a year. A year such as `2024` can be the heading of a column of amounts.
  private static func isYear(_ cell: ArraySlice<UInt8>) -> Bool {
    cell.count == 4 && cell.allSatisfy { $0 &- 0x30 < 10 }
      && (cell.starts(with: "19".utf8) || cell.starts(with: "20".utf8))
  }

  /// Reduces a cell to its runs of character classes, so that `A-17` and `BC-3` both become `a-9`.
  private static func pattern(of cell: ArraySlice<UInt8>) -> [UInt8] {
    var pattern: [UInt8] = []
    for byte in cell {
      let kind =
        byte &- 0x30 < 10 ? UInt8(ascii: "9") : byte >= 0x80 || (byte | 0x20) &- 0x61 < 26 ? UInt8(ascii: "a") : byte
      if pattern.last != kind { pattern.append(kind) }
    }
    return pattern
  }

  /// Whether the row cannot be a header row, because it contains a URL or only numbers.
  func isClearlyData(_ row: Int) -> Bool {
    let cells = rows[row].cells.map { Whitespace.trimmed($0) }.filter { !$0.isEmpty }
    return cells.contains { $0.firstRange(of: Array("://".utf8)) != nil }
      || cells.allSatisfy { $0.allSatisfy { $0 &- 0x30 < 10 || ".,+-".utf8.contains($0) } }
  }
}
