/// Describes the detected format of an input file to the user, as a noun phrase such as "a list of URLs in UTF-16".
struct FileDescription {
  let kind: FileKind
  /// The table's separator and headings; nil if the file is not a table.
  let shape: TableShape?
  let encoding: TextEncoding
  /// Whether the text comes from a text file, a workbook's sheet or a sitemap.
  let origin: TextOrigin

  /// Returns the description, or nil for JSON that is sent unchanged.
  ///
  /// - Parameters:
  ///   - listHeading: the heading above the first line of a list, if there is one.
  ///   - needsURLs: whether each line of a list must be a URL.
  ///   - guessesHeadings: whether the header row was detected by heuristics alone.
  func summary(listHeading: ArraySlice<UInt8>?, needsURLs: Bool, guessesHeadings: Bool) -> String? {
    switch kind {
    case .json, .tasks: return encoding.name == nil ? nil : "JSON\(encodingSuffix)"
    case .list:
      if origin == .sitemap { return "a sitemap" }
      return "a list\(needsURLs ? " of URLs" : "")\(encodingSuffix)"
        + (listHeading.map {
          " below the heading \(TableError.quoted($0))" + (needsURLs ? "" : " (otherwise use --no-headings)")
        } ?? "")
    case .lines: return "lines of text\(encodingSuffix)"
    case .rows: return "rows of JSON\(encodingSuffix)"
    case .table:
      guard let shape else { return nil }
      let above =
        shape.rowsAbove == 1 ? "the row above the headings is" : "\(shape.rowsAbove) rows above the headings are"
      let guess =
        guessesHeadings && shape.columns.hasHeaderRow
        ? "; these are treated as headings (otherwise use --no-headings)" : ""
      return table(shape) + (shape.rowsAbove == 0 ? "" : "; \(above) skipped") + guess
    }
  }

  /// Describes a table, as in `a table of 3 columns separated by semicolons: url, name, amount`.
  func table(_ shape: TableShape) -> String {
    let headings = shape.columns.headings.map { $0.isEmpty ? "(no heading)" : $0 }
    let count = headings.count == 1 ? "1 column" : "\(headings.count) columns"
    let separatorNote =
      (origin == .file ? shape.separator : nil).map { _ in " separated by \(Self.noun(of: shape.separator))s" } ?? ""
    let more = headings.count > 8 ? ", …" : ""
    return "a table\(encodingSuffix) of \(count)\(separatorNote)"
      + (shape.columns.hasHeaderRow ? ": \(headings.prefix(8).joined(separator: ", "))\(more)" : " without headings")
  }

  private var encodingSuffix: String { encoding.name.map { " in \($0)" } ?? "" }

  /// The separator's name in messages.
  static func noun(of separator: UInt8?) -> String {
    switch separator {
    case UInt8(ascii: "\t"): "tab"
    case UInt8(ascii: ";"): "semicolon"
    case UInt8(ascii: ","): "comma"
    case UInt8(ascii: "|"): "bar"
    default: "separator"
    }
  }
}
