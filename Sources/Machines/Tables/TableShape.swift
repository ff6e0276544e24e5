/// What parts the cells of a table, and where its headings stand: found in its first rows.
struct TableShape: Sendable {
  let separator: UInt8?
  /// Rows above the first one that counts, empty ones among them.
  let rowsAbove: Int
  let columns: Columns
  /// Of a row with more cells, one was cut in two.
  let mostCells: Int
  /// The first rows of data, without empty ones.
  let sample: [TableRow]
  /// Whether any of the first rows begins with a URL.
  let hasURLs: Bool
  /// Set if an earlier run may have taken the first row for these headings: one of 0.6.0, or one without
  /// `--no-headings`.
  private(set) var formerColumns: Columns?
  /// A heading that resembles the cells below it, and so may be data.
  private(set) var doubtfulHeading: ArraySlice<UInt8>?

  static let separators: [UInt8] = [UInt8(ascii: "\t"), UInt8(ascii: ";"), UInt8(ascii: "|"), UInt8(ascii: ",")]

  /// - Parameters:
  ///   - text: the file's beginning, in UTF-8.
  ///   - isWhole: nothing follows it.
  ///   - separators: those that come into question.
  ///   - template: names the columns that must be there.
  ///   - hasNoHeadings: the first row is one, whatever it looks like.
  /// - Throws: when none of the first rows has these columns.
  init(
    of text: ArraySlice<UInt8>, isWhole: Bool, separators: [UInt8] = Self.separators, template: RowTemplate? = nil,
    _ hasNoHeadings: Bool = false
  ) throws(TableError) {
    if let (separator, length) = Self.told(text) {
      let sample = Sample(text.dropFirst(length), isWhole, separator)
      self = try Self.shape(sample, template, above: 1, hasNoHeadings)
      return
    }
    let samples = separators.map { Sample(text, isWhole, $0) }
    let alone = Sample(text, isWhole, nil)
    let named = template?.neededHeadings ?? []
    // Nothing tells a separator as surely as the headings that somebody expects.
    let fitting =
      named.isEmpty
      ? []
      : samples.filter { sample in
        // Where they stand alone, nothing parts them: a separator further below belongs to the cells.
        sample.headings(named).map { sample.rows[$0].count > 1 } ?? false
      }
    let best = (fitting.isEmpty ? samples : fitting).max { $0.regularity < $1.regularity }
    let isParted = !fitting.isEmpty || alone.headings(named) == nil && (best?.regularity ?? 0) > 0
    self = try Self.shape(isParted ? best ?? alone : alone, template, above: 0, hasNoHeadings)
  }

  /// For the CSV that a sheet was converted to: see `TextOrigin`.
  init(
    ofSheet text: ArraySlice<UInt8>, isWhole: Bool, template: RowTemplate? = nil, _ hasNoHeadings: Bool = false
  ) throws(TableError) {
    self = try Self.shape(Sample(text, isWhole, UInt8(ascii: ","), isSheet: true), template, above: 0, hasNoHeadings)
  }

  private init(_ sample: Sample, above: Int, _ row: Int, _ columns: Columns) {
    (separator, rowsAbove, self.columns) = (sample.separator, above + row, columns)
    mostCells = columns.areNamed && !sample.isSheet ? sample.rows[row].count : TableLimits.columns
    self.sample = sample.rows.dropFirst(columns.areNamed ? row + 1 : row).filter { $0.filledCount > 0 }
    hasURLs = sample.rows.contains { URLLine.isMeant($0[0]) }
  }

  /// `sep=;` in the first line, which Excel obeys and does not show.
  private static func told(_ text: ArraySlice<UInt8>) -> (separator: UInt8, length: Int)? {
    let line = text.prefix { $0 != 0x0a && $0 != 0x0d }
    let bare = line.filter { $0 != UInt8(ascii: "\"") }
    guard bare.count == 5, String(decoding: bare.prefix(4), as: UTF8.self).lowercased() == "sep=" else { return nil }
    let end = text[line.endIndex...]
    return (bare[4], line.count + (end.starts(with: [0x0d, 0x0a]) ? 2 : min(1, end.count)))
  }

  private static func shape(
    _ sample: Sample, _ template: RowTemplate?, above: Int, _ hasNoHeadings: Bool
  ) throws(TableError) -> TableShape {
    let named = template?.neededHeadings ?? []
    let start = sample.start
    guard sample.rows.indices.contains(start) else { throw TableError(.content, "it contains no rows") }
    let row = hasNoHeadings ? start : sample.headings(named) ?? start
    let isData = named.isEmpty && (sample.isData(row) || sample.isLikeOthers(row) || sample.hasHost(row))
    let countsColumns = named.isEmpty && sample.isReadByNumber(row, with: template?.places ?? [])
    func hasID(_ row: Int) -> Bool { countsColumns && sample.idColumns(row).contains(where: \.beginsWithID) }
    guard hasNoHeadings || isData || hasID(row) else {
      var shape = TableShape(sample, above: above, row, sample.columns(namedBy: row))
      for place in named { _ = try shape.columns.index(of: place) }
      if countsColumns { shape.doubtfulHeading = sample.idColumns(row).lazy.compactMap(\.doubtfulCell).first }
      return shape
    }
    // Without headings there are no titles either: a row with fewer cells is a row.
    let first =
      (0..<row).first {
        sample.rows[$0].filledCount > 0 && (hasNoHeadings || sample.isData($0) || sample.hasHost($0) || hasID($0))
      } ?? row
    let columns = Columns(headings: Array(repeating: "", count: sample.width(from: first)), areNamed: false)
    for place in named { _ = try columns.index(of: place) }
    var shape = TableShape(sample, above: above, first, columns)
    if !isData, countsColumns { shape.formerColumns = sample.columns(namedBy: row) }
    return shape
  }
}

/// The first rows as one separator parts them.
private struct Sample {
  let separator: UInt8?
  /// Its cells cannot have been split by mistake, so one without a heading is a column too.
  let isSheet: Bool
  private(set) var rows: [TableRow] = []

  init(_ text: ArraySlice<UInt8>, _ isWhole: Bool, _ separator: UInt8?, isSheet: Bool = false) {
    (self.separator, self.isSheet) = (separator, isSheet)
    var reader = RowReader(separator: separator)
    var next = text.startIndex
    // What is broken further below is told when it is read.
    while rows.count < TableLimits.sampledRows {
      guard let isRow = try? reader.next(in: text, at: &next) else { return }
      if !isRow { break }
      rows.append(reader.row)
    }
    if isWhole, next == text.endIndex, (try? reader.end()) == true { rows.append(reader.row) }
  }

  /// How surely this is the separator: the share of rows, from the first full one on, that have as many cells as most;
  /// 0 where most have one, or where that is no rule.
  var regularity: Double {
    let counts = rows.filter { $0.filledCount > 0 }.map(\.count)
    var tally: [Int: Int] = [:]
    for count in counts where count > 1 { tally[count, default: 0] += 1 }
    guard let usual = tally.max(by: { ($0.value, $0.key) < ($1.value, $1.key) })?.key,
      let first = counts.firstIndex(of: usual), first < TableLimits.rowsAboveHeadings
    else { return 0 }
    let share = Double(tally[usual] ?? 0) / Double(counts.count - first)
    // A heading has the separator, too: what begins later, or stands in one late row, is a rule of the cells.
    return share > 0.5 && (first == 0 || (tally[usual] ?? 0) > first) ? share - Double(min(first, 10)) / 100 : 0
  }

  /// The row that has all these names, or else the one below any titles that has them in another letter case.
  func headings(_ names: [Place]) -> Int? {
    guard !names.isEmpty else { return nil }
    func search(from first: Int, _ fold: (String) -> String) -> Int? {
      rows.prefix(TableLimits.rowsAboveHeadings).dropFirst(first).firstIndex { row in
        guard row.filledCount > 0 else { return false }
        let cells = Set(row.cells.prefix(TableLimits.columns).map { fold(Heading.normal($0)) })
        return names.allSatisfy { cells.contains(fold($0.column)) }
      }
    }
    return search(from: 0) { $0 } ?? search(from: start) { $0.lowercased() }
  }

  /// The first row that is no title: one with several cells, in a table that has several.
  var start: Int {
    let isWide = rows.contains { $0.filledCount > 1 }
    let first = rows.prefix(TableLimits.rowsAboveHeadings).firstIndex { row in
      isWide ? row.cells.count { !Blank.isAll($0) } > 1 : row.filledCount > 0
    }
    return first ?? rows.firstIndex { $0.filledCount > 0 } ?? 0
  }

  /// Up to the last filled cell of any row.
  func width(from row: Int) -> Int { rows[row...].map(\.filledCount).max() ?? 0 }

  /// More cells than headings are a mistake of that row. In a sheet, they are columns without a heading.
  func columns(namedBy row: Int) -> Columns {
    let count = isSheet ? width(from: row) : min(width(from: row), rows[row].count)
    return Columns(headings: (0..<count).map { Heading.normal(rows[row][$0]) }, areNamed: true)
  }

  /// Whether only numbered placeholders read the table. A flow's other ones are variables, unless the row has them.
  func isReadByNumber(_ row: Int, with places: [Place]) -> Bool {
    let headings = rows[row].cells.map { Heading.normal($0) }
    return places.contains { $0.number != nil } && !places.contains { $0.number == nil && headings.contains($0.column) }
      && !headings.contains(where: Columns.namesURL)
  }

  func idColumns(_ row: Int) -> [IDColumn] { IDColumn.all(first: rows[row], below: rows[(row + 1)...]) }

  /// No heading is a mail address; and where cells have digits, those below a heading look otherwise.
  func isLikeOthers(_ row: Int) -> Bool {
    let cells = rows[row].cells.map { Blank.trimmed($0) }
    if cells.contains(where: Self.isMail) { return true }
    if cells.contains(where: { Columns.namesURL(Heading.normal($0)) }) { return false }
    let below = rows[(row + 1)...].lazy.filter { $0.filledCount > 0 }.prefix(3)
    let numbered = cells.indices.filter { cells[$0].contains { $0 &- 0x30 < 10 } && !Self.isYear(cells[$0]) }
    return !numbered.isEmpty && !below.isEmpty
      && numbered.allSatisfy { column in
        below.allSatisfy { Self.pattern(of: Blank.trimmed($0[column])) == Self.pattern(of: cells[column]) }
      }
  }

  /// A heading such as `value.status` looks like a host too, but the cells below it do not.
  func hasHost(_ row: Int) -> Bool {
    let below = rows[(row + 1)...].filter { $0.filledCount > 0 }.prefix(3)
    return (0..<rows[row].count).contains { column in
      URLLine.isMeant(rows[row][column]) && (below.isEmpty || below.contains { URLLine.isMeant($0[column]) })
    }
  }

  private static func isMail(_ cell: ArraySlice<UInt8>) -> Bool {
    guard let at = cell.firstIndex(of: UInt8(ascii: "@")), at > cell.startIndex else { return false }
    return cell[at...].contains(UInt8(ascii: ".")) && !cell.contains(0x20)
  }

  /// `2024` above a column of amounts is a heading.
  private static func isYear(_ cell: ArraySlice<UInt8>) -> Bool {
    cell.count == 4 && cell.allSatisfy { $0 &- 0x30 < 10 }
      && (cell.starts(with: "19".utf8) || cell.starts(with: "20".utf8))
  }

  /// `A-17` and `BC-3` are alike: letters, a dash, digits.
  private static func pattern(of cell: ArraySlice<UInt8>) -> [UInt8] {
    var pattern: [UInt8] = []
    for byte in cell {
      let kind =
        byte &- 0x30 < 10 ? UInt8(ascii: "9") : byte >= 0x80 || (byte | 0x20) &- 0x61 < 26 ? UInt8(ascii: "a") : byte
      if pattern.last != kind { pattern.append(kind) }
    }
    return pattern
  }

  /// No heading is a URL, and not all of them are numbers.
  func isData(_ row: Int) -> Bool {
    let cells = rows[row].cells.map { Blank.trimmed($0) }.filter { !$0.isEmpty }
    return cells.contains { $0.firstRange(of: Array("://".utf8)) != nil }
      || cells.allSatisfy { $0.allSatisfy { $0 &- 0x30 < 10 || ".,+-".utf8.contains($0) } }
  }
}
