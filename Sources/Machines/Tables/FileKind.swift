import JSON

/// The input format that the user specifies with `--format`.
package enum FileFormat: String, CaseIterable, Sendable {
  case auto, tasks, urls, csv, tsv, rows
}

/// The detected format of an input file, from which tasks or items (values that a pool combines into tasks) are made.
///
/// Detection also uses the template, a task with placeholders such as `{{url}}` that are filled from each row. In the
/// template of a flow (a multi-step task), a placeholder may instead name one of the flow's own variables.
enum FileKind: Equatable {
  /// Tasks or items in JSON, which are sent unchanged.
  case json
  /// One URL per line. `separator` is set if a spreadsheet saved the list, because a separator may then follow each
  /// URL.
  case list(separator: UInt8?)
  /// Delimited text. `separators` are the candidates for its delimiter.
  case table(separators: [UInt8])
  /// Arbitrary lines of text, each of which fills `{{line}}`.
  case lines
  /// JSON values, each of which is a row that fills the template.
  case rows
  /// NDJSON tasks that are merged with defaults and overrides, and validated.
  case tasks

  /// - Parameters:
  ///   - name: the file name, whose extension decides if the content is ambiguous.
  ///   - text: the beginning of the file, in UTF-8.
  ///   - isWholeFile: whether `text` is the entire file.
  ///   - template: the template, already merged with the default and override fields from the command line.
  init(
    _ options: TaskMaker.Options, name: String, origin: TextOrigin, text: ArraySlice<UInt8>, isWholeFile: Bool,
    template: RowTemplate?
  ) {
    // A blank file has no rows to convert, so it is passed on unchanged.
    guard text.contains(where: { !Whitespace.isSpaceOrControl($0) }) else {
      self = .json
      return
    }
    switch (origin, options.format) {
    case (.sitemap, _): self = Self.usesOnlyLine(template) ? .lines : .list(separator: nil)
    case (.sheet, _): self = Self.sheet(text, isWholeFile, template)
    case (.file, .tasks): self = .json
    case (.file, .urls): self = .list(separator: nil)
    case (.file, .csv): self = .table(separators: TableShape.separators.filter { $0 != Self.tab })
    case (.file, .tsv): self = .table(separators: [Self.tab])
    case (.file, .rows): self = .rows
    case (.file, .auto): self = Self.detected(options, name, text, isWholeFile, template)
    }
    // NDJSON tasks are parsed line by line if the options require changing or validating them.
    if self == .json, options.rewritesTasks, TaskFile.isLines(text, name: name) { self = .tasks }
  }

  private static let tab = UInt8(ascii: "\t")

  /// Detects the format of a text file from its content and its name, for `--format auto`.
  private static func detected(
    _ options: TaskMaker.Options, _ name: String, _ text: ArraySlice<UInt8>, _ isWholeFile: Bool,
    _ template: RowTemplate?
  ) -> FileKind {
    let first = text.first { !Whitespace.isSpaceOrControl($0) }
    let fileExtension = name.lowercased().split(separator: ".").dropFirst().last ?? ""
    if first == UInt8(ascii: "{") || first == UInt8(ascii: "[") || ["json", "ndjson", "jsonl"].contains(fileExtension) {
      // JSON values are rows if they fill a template, or if they hold URLs to fetch. Otherwise they are tasks or items.
      return options.template != nil || !options.makesItems && JSONRows.holdsURLs(text) ? .rows : .json
    }
    if options.makesItems, !hasTableExtension(name), beginsWithJSON(text) { return .json }
    if usesOnlyLine(template), !hasLineColumn(text, isWholeFile, name) { return .lines }
    let isTabbed = ["tsv", "tab"].contains(fileExtension) && text.contains(tab)
    let table = FileKind.table(separators: isTabbed ? [tab] : TableShape.separators)
    guard listSatisfies(template) else { return table }
    // A template that uses {{1}} expects a table.
    let isTable = hasTableExtension(name) || template?.placeholders.contains { $0.column == "1" } == true
    if let list = URLList.kind(text, isWholeFile, isTable: isTable) { return list }
    // A list whose first lines are invalid is still a list, so that they are reported and not taken for headings.
    guard !isTable, !options.makesItems, let shape = try? TableShape(of: text, isWholeFile: isWholeFile) else {
      return table
    }
    // Lines that do not split into cells and that include URLs are a list, unless the template has placeholders.
    return shape.separator == nil && shape.hasURLs && template?.needsRows != true ? .list(separator: nil) : table
  }

  /// The format of a workbook's sheet: a list if its only column holds URLs and the template needs no other column.
  private static func sheet(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool, _ template: RowTemplate?) -> FileKind {
    let comma = UInt8(ascii: ",")
    guard let columns = (try? TableShape(ofSheet: text, isWholeFile: isWholeFile))?.columns,
      columns.headings.count == 1, listSatisfies(template), URLList.begins(text, isWholeFile, comma)
    else { return .table(separators: [comma]) }
    return .list(separator: comma)
  }

  /// Whether a URL list, whose only column is `{{url}}` or `{{1}}`, has all the columns that the template needs. For a
  /// flow, it is enough that the template uses that column, because its other placeholders may be variables.
  private static func listSatisfies(_ template: RowTemplate?) -> Bool {
    let columns = Set(template?.placeholders.map(\.column) ?? [])
    return columns.isSubset(of: ["url", "1"]) || template?.isFlow == true && !columns.isDisjoint(with: ["url", "1"])
  }

  /// Whether `{{line}}` is the only placeholder that the template needs from the file.
  private static func usesOnlyLine(_ template: RowTemplate?) -> Bool {
    guard let template else { return false }
    return template.isFlow
      ? template.placeholders.contains { $0.column == "line" } : template.placeholders.map(\.column) == ["line"]
  }

  /// Whether the file is a table with a column called `line`. If it cannot be parsed, its extension decides.
  private static func hasLineColumn(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool, _ name: String) -> Bool {
    guard let columns = (try? TableShape(of: text, isWholeFile: isWholeFile))?.columns else {
      return hasTableExtension(name)
    }
    return columns.hasHeaderRow && columns.headings.contains("line")
  }

  /// Whether the file name has the extension of a table.
  static func hasTableExtension(_ name: String) -> Bool {
    ["csv", "tsv", "tab"].contains(name.lowercased().split(separator: ".").dropFirst().last ?? "")
  }

  /// Whether the first line is a JSON value. A pool's items may be any JSON values, such as `"a.html"` or `7`.
  private static func beginsWithJSON(_ text: ArraySlice<UInt8>) -> Bool {
    let line = text.drop { Whitespace.isSpaceOrControl($0) }.prefix { $0 != 0x0a }
    return (try? JSONValue.parse(line)) != nil
  }
}

/// Distinguishes URL lists from tables.
enum URLList {
  /// Returns `.list` if the text is a URL list, and nil otherwise.
  ///
  /// - Parameter isTable: whether a table is expected, in which case a cell separator is not part of a URL.
  static func kind(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool, isTable: Bool) -> FileKind? {
    if isTable {
      guard let shape = try? TableShape(of: text, isWholeFile: isWholeFile) else { return nil }
      guard shape.columns.headings.count <= 1 else { return nil }
      return begins(text, isWholeFile, shape.separator) ? .list(separator: shape.separator) : nil
    }
    return begins(text, isWholeFile, nil) ? .list(separator: nil) : nil
  }

  /// Whether the first line is a URL, or is a heading or misspelled URL followed by a URL. Ignores comments and empty
  /// lines.
  static func begins(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool, _ separator: UInt8?) -> Bool {
    let lines = firstLines(text, isWholeFile, separator)
    guard let first = lines.first, !first.contains(UInt8(ascii: "\t")) else { return false }
    if case .url = URLLine(first) { return true }
    guard isHeading(first) || isMisspelledURL(first), lines.count > 1, case .url = URLLine(lines[1]) else {
      return false
    }
    return !lines[1].contains(UInt8(ascii: "\t"))
  }

  /// The heading above the first URL, if there is one.
  static func heading(_ text: ArraySlice<UInt8>, _ isWholeFile: Bool, _ separator: UInt8?) -> ArraySlice<UInt8>? {
    guard let first = firstLines(text, isWholeFile, separator).first, isHeading(first) else { return nil }
    if case .url = URLLine(first) { return nil }
    return first
  }

  /// The first two lines that are neither blank nor comments, each reduced to its first cell.
  private static func firstLines(
    _ text: ArraySlice<UInt8>, _ isWholeFile: Bool, _ separator: UInt8?
  ) -> [ArraySlice<UInt8>] {
    var reader = RowReader(separator: separator)
    var next = text.startIndex
    var lines: [ArraySlice<UInt8>] = []
    while lines.count < 2 {
      let isRow = try? reader.next(in: text, at: &next)
      if isRow != true {
        // The text is consumed. In a complete file, a last line without a line break still counts.
        guard isRow == false, isWholeFile, (try? reader.end()) == true else { break }
      }
      if URLLine(reader.row[0]) != .skipped { lines.append(Whitespace.trimmed(reader.row[0])) }
      if isRow != true { break }
    }
    return lines
  }

  /// Whether the line starts with a misspelled scheme, as in `http//example.com/a` or `htp:/example.com`. Such a line
  /// still belongs to a URL list, and is reported as an invalid URL.
  private static func isMisspelledURL(_ line: ArraySlice<UInt8>) -> Bool {
    let word = line.prefix { ($0 | 0x20) &- 0x61 < 26 }
    let remainder = line[word.endIndex...]
    return String(decoding: word, as: UTF8.self).lowercased().hasPrefix("ht") && word.count <= 6
      && (remainder.first == UInt8(ascii: "/") || remainder.first == UInt8(ascii: ":"))
  }

  /// Whether the line has only words, such as `URL` or `Links to check`, and so cannot be a misspelled URL.
  static func isHeading(_ line: ArraySlice<UInt8>) -> Bool {
    let text = Whitespace.trimmed(line)
    // Allow ASCII letters, spaces, underscores and non-ASCII characters.
    return !text.isEmpty && text.allSatisfy { ($0 | 0x20) &- 0x61 < 26 || $0 == 0x20 || $0 == 0x5f || $0 >= 0x80 }
      && !text.elementsEqual("localhost".utf8)
  }
}
