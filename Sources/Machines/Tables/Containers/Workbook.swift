import XML

/// The parts of an .xlsx workbook (ECMA-376) that are needed to read one of its sheets.
struct Workbook {
  let archive: ZipArchive
  let sheet: ZipArchive.Entry
  /// A description, for the user, of the sheet that is read; nil if there is only one sheet or the user chose it.
  let selectionDescription: String?
  /// The workbook's table of strings, to which text cells refer by index.
  let strings: SharedStrings
  /// The number formats, indexed by a cell's style index.
  let formats: [NumberFormat]
  /// Whether dates count from 1904 instead of 1900.
  let uses1904: Bool
  /// Whether `fullCalcOnLoad` is set. Libraries set it when they store 0 as the result of every formula.
  let needsCalculation: Bool
  /// The totals rows of the sheet's tables (ranges that are formatted as an Excel table). These rows are not data.
  let totals: [CellRange]

  /// Limits on the table definitions that are read to find `totals`: their number, and the size of each.
  private static let maxTables = 256
  private static let maxTableBytes = 4 << 20

  /// A link from one part (a file in the archive) to another.
  private struct Relationship {
    let id: String
    let type: String
    let path: String
  }

  /// - Parameter name: nil for the first visible sheet.
  /// - Returns: nil for an archive that is not a workbook.
  init?(_ archive: ZipArchive, sheet name: String?) throws(TableError) {
    let main = try Self.relationships(of: "", in: archive).first { $0.type.hasSuffix("/officeDocument") }
    guard let entry = archive.entry(named: main?.path ?? "xl/workbook.xml"), entry.name.hasSuffix(".xml") else {
      return nil
    }
    let parts = try Self.relationships(of: entry.name, in: archive)
    let worksheets = Dictionary(parts.filter { $0.type.hasSuffix("/worksheet") }.map { ($0.id, $0.path) }) { $1 }
    var sheets: [(name: String, path: String, isVisible: Bool)] = []
    var uses1904 = false
    var needsCalculation = false
    try Self.scan(entry, in: archive) { event throws(TableError) in
      guard case .start(let tag) = event else { return }
      if tag.isNamed("workbookPr"), let flag = try tag["date1904"] {
        uses1904 = ["1", "true"].contains(flag)
      }
      if tag.isNamed("calcPr"), let flag = try tag["fullCalcOnLoad"] {
        needsCalculation = ["1", "true"].contains(flag)
      }
      guard tag.isNamed("sheet"), let path = worksheets[try tag["id"] ?? ""] else { return }
      sheets.append((try tag["name"] ?? "", path, try tag["state"] ?? "visible" == "visible"))
    }
    guard let first = sheets.first(where: \.isVisible) ?? sheets.first else { return nil }
    let chosen = try name.map { name throws(TableError) in sheets[try Self.index(of: name, in: sheets.map(\.name))] }
    func part(_ path: String) throws(TableError) -> ZipArchive.Entry {
      guard let entry = archive.entry(named: path) else {
        throw ZipArchive.corrupt("the workbook's part \(TableError.quoted(path.utf8)) is missing")
      }
      return entry
    }
    self.archive = archive
    self.uses1904 = uses1904
    sheet = try part((chosen ?? first).path)
    self.needsCalculation = needsCalculation
    totals = Self.totals(of: sheet, in: archive)
    selectionDescription =
      sheets.count > 1 && chosen == nil
      ? "sheet \(TableError.quoted(first.name.utf8)), the first of \(sheets.count)" : nil
    var strings = SharedStrings()
    if let path = parts.first(where: { $0.type.hasSuffix("/sharedStrings") })?.path {
      try Self.scan(try part(path), in: archive, limit: TableLimits.maxSharedStringBytes) { event throws(TableError) in
        strings.read(event)
      }
    }
    self.strings = strings
    let styles = parts.first { $0.type.hasSuffix("/styles") }
    formats = try styles.map { styles throws(TableError) in try Self.formats(try part(styles.path), in: archive) } ?? []
  }

  /// Returns the totals rows of the sheet's tables. An unreadable table definition is ignored, because it holds no
  /// cells.
  private static func totals(of sheet: ZipArchive.Entry, in archive: ZipArchive) -> [CellRange] {
    let tables = ((try? relationships(of: sheet.name, in: archive)) ?? []).filter { $0.type.hasSuffix("/table") }
    var ranges: [CellRange] = []
    for entry in tables.prefix(maxTables).compactMap({ archive.entry(named: $0.path) }) {
      var totals: CellRange?
      try? scan(entry, in: archive, limit: maxTableBytes) { event throws(TableError) in
        guard case .start(let tag) = event, tag.isNamed("table"), let count = Int(try tag["totalsRowCount"] ?? "")
        else { return }
        totals = try tag["ref"].flatMap(CellRange.init)?.lastRows(count)
      }
      if let totals { ranges.append(totals) }
    }
    return ranges
  }

  /// Finds a sheet by name, ignoring letter case as spreadsheets do. Throws an error that lists the names if none
  /// matches.
  private static func index(of name: String, in names: [String]) throws(TableError) -> Int {
    if let index = names.firstIndex(where: { $0.lowercased() == name.lowercased() }) { return index }
    let list = names.prefix(30).map { TableError.quoted($0.utf8) }.joined(separator: ", ")
    throw TableError(.usage, "the workbook has no sheet \(TableError.quoted(name.utf8)); it has \(list)")
  }

  /// Decompresses an XML file of the archive, up to `limit` bytes, and passes its events to `body`.
  private static func scan(
    _ entry: ZipArchive.Entry, in archive: ZipArchive, limit: Int = TableLimits.maxWorkbookPartBytes,
    _ body: (XMLScanner.Event) throws(TableError) -> Void
  ) throws(TableError) {
    let reader = try archive.reader(of: entry, limit: limit)
    var scanner = XMLScanner()
    while let piece = try reader.next() {
      scanner.append(piece)
      while let event = try TableError.convertingXMLError(scanner.next()) { try body(event) }
    }
    try TableError.convertingXMLError(scanner.end())
  }

  /// Reads the links from a part to other parts, which are stored in the part's `.rels` file.
  ///
  /// - Parameter part: a path in the archive; empty for the archive's top-level links.
  private static func relationships(of part: String, in archive: ZipArchive) throws(TableError) -> [Relationship] {
    var directory = part.split(separator: "/")
    let name = directory.popLast() ?? ""
    guard let entry = archive.entry(named: (directory + ["_rels", "\(name).rels"]).joined(separator: "/")) else {
      return []
    }
    var links: [Relationship] = []
    try scan(entry, in: archive) { event throws(TableError) in
      guard case .start(let tag) = event, tag.isNamed("Relationship"), let target = try tag["Target"] else {
        return
      }
      var path = target.hasPrefix("/") ? [] : directory
      for segment in target.split(separator: "/") where segment != "." {
        if segment == ".." { _ = path.popLast() } else { path.append(segment) }
      }
      links.append(
        Relationship(
          id: try tag["Id"] ?? "", type: try tag["Type"] ?? "", path: path.joined(separator: "/")))
    }
    return links
  }

  /// Reads the number format of each cell style. `<numFmts>` defines custom formats, and `<cellXfs>` lists the cell
  /// styles.
  private static func formats(_ styles: ZipArchive.Entry, in archive: ZipArchive) throws(TableError) -> [NumberFormat] {
    var custom: [Int: NumberFormat] = [:]
    var formats: [NumberFormat] = []
    // Named styles and conditional formats have elements of the same names.
    var isInFormats = false
    var isInCellStyles = false
    try scan(styles, in: archive) { event throws(TableError) in
      switch event {
      case .start(let tag) where tag.isNamed("numFmts"), .end(let tag) where tag.isNamed("numFmts"):
        isInFormats.toggle()
      case .start(let tag) where tag.isNamed("cellXfs"), .end(let tag) where tag.isNamed("cellXfs"):
        isInCellStyles.toggle()
      case .start(let tag):
        let id = try tag["numFmtId"].flatMap { Int($0) } ?? 0
        if isInFormats, let code = try tag["formatCode"] { custom[id] = NumberFormat(code: code) }
        if isInCellStyles, tag.isNamed("xf") { formats.append(custom[id] ?? NumberFormat(builtIn: id)) }
      default: break
      }
    }
    return formats
  }
}
