import JSON

/// What a person says that a file is.
package enum FileFormat: String, CaseIterable, Sendable {
  case auto, tasks, urls, csv, tsv, rows
}

/// What a file is taken for.
enum FileKind: Equatable {
  /// Tasks or items in JSON: sent as they are.
  case json
  /// A URL a line; the separator stands behind each where a spreadsheet saved them.
  case list(separator: UInt8?)
  case table(separators: [UInt8])
  /// Whatever stands there, a line each: `{{line}}`.
  case lines
  /// Rows of JSON.
  case rows
  /// NDJSON tasks that are merged with defaults and overrides, and validated.
  case tasks

  /// - Parameters:
  ///   - name: the file's, whose ending counts where the text may be several things.
  ///   - text: its beginning, in UTF-8.
  ///   - template: with the defaults and overrides.
  init(
    _ order: TaskMaker.Order, name: String, origin: TextOrigin, text: ArraySlice<UInt8>, isWhole: Bool,
    template: RowTemplate?
  ) {
    guard text.contains(where: { !Blank.isPlain($0) }) else {
      self = .json
      return
    }
    switch (origin, order.format) {
    case (.sitemap, _): self = Self.wantsLines(template) ? .lines : .list(separator: nil)
    case (.sheet, _): self = Self.sheet(text, isWhole, template)
    case (.file, .tasks): self = .json
    case (.file, .urls): self = .list(separator: nil)
    case (.file, .csv): self = .table(separators: TableShape.separators.filter { $0 != Self.tab })
    case (.file, .tsv): self = .table(separators: [Self.tab])
    case (.file, .rows): self = .rows
    case (.file, .auto): self = Self.detected(order, name, text, isWhole, template)
    }
    if self == .json, order.rewritesTasks, TaskFile.isLines(text, name: name) { self = .tasks }
  }

  private static let tab = UInt8(ascii: "\t")

  private static func detected(
    _ order: TaskMaker.Order, _ name: String, _ text: ArraySlice<UInt8>, _ isWhole: Bool, _ template: RowTemplate?
  ) -> FileKind {
    let first = text.first { !Blank.isPlain($0) }
    let ending = name.lowercased().split(separator: ".").dropFirst().last ?? ""
    if first == UInt8(ascii: "{") || first == UInt8(ascii: "[") || ["json", "ndjson", "jsonl"].contains(ending) {
      return order.template != nil || !order.makesItems && JSONRows.holdsURLs(text) ? .rows : .json
    }
    if order.makesItems, !isSheet(name), beginsWithJSON(text) { return .json }
    if wantsLines(template), !hasLineColumn(text, isWhole, name) { return .lines }
    let isTabbed = ["tsv", "tab"].contains(ending) && text.contains(tab)
    let table = FileKind.table(separators: isTabbed ? [tab] : TableShape.separators)
    guard fitsList(template) else { return table }
    // Who says {{1}} has cells in mind.
    let isTable = isSheet(name) || template?.places.contains { $0.column == "1" } == true
    if let list = URLList.kind(text, isWhole, isTable: isTable) { return list }
    // A list whose first lines are invalid is still a list, so that they are reported and not taken for headings.
    guard !isTable, !order.makesItems, let shape = try? TableShape(of: text, isWhole: isWhole) else {
      return table
    }
    return shape.separator == nil && shape.hasURLs && template?.hasPlaces != true ? .list(separator: nil) : table
  }

  private static func sheet(_ text: ArraySlice<UInt8>, _ isWhole: Bool, _ template: RowTemplate?) -> FileKind {
    let comma = UInt8(ascii: ",")
    guard let columns = (try? TableShape(ofSheet: text, isWhole: isWhole))?.columns,
      columns.headings.count == 1, fitsList(template), URLList.begins(text, isWhole, comma)
    else { return .table(separators: [comma]) }
    return .list(separator: comma)
  }

  /// Whether a list has all the columns that the template needs. A flow has variables of its own.
  private static func fitsList(_ template: RowTemplate?) -> Bool {
    let columns = Set(template?.places.map(\.column) ?? [])
    return columns.isSubset(of: ["url", "1"]) || template?.isFlow == true && !columns.isDisjoint(with: ["url", "1"])
  }

  /// Whether `{{line}}` is all that the template wants of the file. A flow has variables of its own.
  private static func wantsLines(_ template: RowTemplate?) -> Bool {
    guard let template else { return false }
    return template.isFlow
      ? template.places.contains { $0.column == "line" } : template.places.map(\.column) == ["line"]
  }

  private static func hasLineColumn(_ text: ArraySlice<UInt8>, _ isWhole: Bool, _ name: String) -> Bool {
    guard let columns = (try? TableShape(of: text, isWhole: isWhole))?.columns else { return isSheet(name) }
    return columns.areNamed && columns.headings.contains("line")
  }

  /// Whether the file's name says that it is a table.
  static func isSheet(_ name: String) -> Bool {
    ["csv", "tsv", "tab"].contains(name.lowercased().split(separator: ".").dropFirst().last ?? "")
  }

  /// A pool's items may be any values: `"a.html"`, `7`.
  private static func beginsWithJSON(_ text: ArraySlice<UInt8>) -> Bool {
    let line = text.drop { Blank.isPlain($0) }.prefix { $0 != 0x0a }
    return (try? JSONValue.parse(line)) != nil
  }
}

/// Lists of URLs, told from tables.
enum URLList {
  /// - Parameter isTable: the file's name says so, and then what parts its rows does not belong to the URLs.
  static func kind(_ text: ArraySlice<UInt8>, _ isWhole: Bool, isTable: Bool) -> FileKind? {
    if isTable {
      guard let shape = try? TableShape(of: text, isWhole: isWhole) else { return nil }
      guard shape.columns.headings.count <= 1 else { return nil }
      return begins(text, isWhole, shape.separator) ? .list(separator: shape.separator) : nil
    }
    return begins(text, isWhole, nil) ? .list(separator: nil) : nil
  }

  /// A URL in the first line that counts, or in the second below a heading.
  static func begins(_ text: ArraySlice<UInt8>, _ isWhole: Bool, _ separator: UInt8?) -> Bool {
    let lines = firstLines(text, isWhole, separator)
    guard let first = lines.first, !first.contains(UInt8(ascii: "\t")) else { return false }
    if case .url = URLLine(first) { return true }
    guard isHeading(first) || isMisspelt(first), lines.count > 1, case .url = URLLine(lines[1]) else { return false }
    return !lines[1].contains(UInt8(ascii: "\t"))
  }

  /// What stands above the first URL, if anything does.
  static func heading(_ text: ArraySlice<UInt8>, _ isWhole: Bool, _ separator: UInt8?) -> ArraySlice<UInt8>? {
    guard let first = firstLines(text, isWhole, separator).first, isHeading(first) else { return nil }
    if case .url = URLLine(first) { return nil }
    return first
  }

  private static func firstLines(
    _ text: ArraySlice<UInt8>, _ isWhole: Bool, _ separator: UInt8?
  ) -> [ArraySlice<UInt8>] {
    var reader = RowReader(separator: separator)
    var next = text.startIndex
    var lines: [ArraySlice<UInt8>] = []
    while lines.count < 2 {
      let isRow = try? reader.next(in: text, at: &next)
      if isRow != true {
        guard isRow == false, isWhole, (try? reader.end()) == true else { break }
      }
      if URLLine(reader.row[0]) != .passedOver { lines.append(Blank.trimmed(reader.row[0])) }
      if isRow != true { break }
    }
    return lines
  }

  /// `http//example.com/a`, `htp:/example.com`: nothing else begins so, and it is told as what it is.
  private static func isMisspelt(_ line: ArraySlice<UInt8>) -> Bool {
    let word = line.prefix { ($0 | 0x20) &- 0x61 < 26 }
    let rest = line[word.endIndex...]
    return String(decoding: word, as: UTF8.self).lowercased().hasPrefix("ht") && word.count <= 6
      && (rest.first == UInt8(ascii: "/") || rest.first == UInt8(ascii: ":"))
  }

  /// Words alone: `URL`, `Links to check`. What may be a misspelt URL is none.
  static func isHeading(_ line: ArraySlice<UInt8>) -> Bool {
    let text = Blank.trimmed(line)
    return !text.isEmpty && text.allSatisfy { ($0 | 0x20) &- 0x61 < 26 || $0 == 0x20 || $0 == 0x5f || $0 >= 0x80 }
      && !text.elementsEqual("localhost".utf8)
  }
}
