import HTTP
import JSON

/// Detects the column of a table that holds each row's URL, for use when the task template does not name one.
struct URLColumn: Sendable {
  private typealias Row = [ArraySlice<UInt8>]

  private static let siteHeadings = ["website", "site", "domain", "homepage"]

  /// The text of a template placeholder for the column, without braces: its heading or its number.
  let placeholder: String
  /// The column's name in messages: `'Website'` or `column 2`.
  let label: String
  /// A warning, with a fix, that the user may have meant another column.
  private(set) var warning: String?
  /// Whether this column's URLs contain the sites of the other column in `warning`, as web archive URLs do. This column
  /// is then probably the right one.
  private(set) var refersToSites = false

  /// - Parameters:
  ///   - table: a description of the file, for error messages.
  ///   - firstLine: the file's first line, for the error message about a file with one column.
  init(of shape: TableShape, table: String, firstLine: ArraySlice<UInt8>) throws(TableError) {
    let columns = shape.columns
    let rows = shape.sample.map(\.cells)
    let headings = columns.headings
    let namedColumns = headings.indices.filter { Columns.namesURL(headings[$0]) }
    let isOnlyColumn = headings.count == 1 && shape.hasURLs
    // Prefer the only column, then columns with a heading such as `url`, then columns whose cells look like URLs.
    let urlColumns =
      isOnlyColumn ? [0] : namedColumns.isEmpty ? Self.candidates(in: rows, where: URLLine.looksLikeURL) : namedColumns
    // Refer to a column by its heading if that is unambiguous and valid in a placeholder, and otherwise by number.
    func placeholder(_ index: Int) -> String {
      let heading = index < headings.count ? headings[index] : ""
      let isUsable =
        !heading.contains { "{}|$".contains($0) } && (try? columns.index(of: RowPlaceholder(heading))) == index
      return isUsable ? heading : "\(index + 1)"
    }
    guard urlColumns.count != 1 else {
      self.init(urlColumns[0], headings, rows, placeholder: placeholder)
      return
    }
    guard headings.count > 1 else {
      throw TableError(
        .content,
        "\(TableError.quoted(firstLine)) is neither a URL, such as http://example.com/a, nor a task in JSON. To use "
          + "each line as a string, write {{line}}: --task TYPE --arg 'word={{line}}'")
    }
    let cause =
      urlColumns.isEmpty
      ? "no column holds URLs"
      : "several columns may hold the URL (\(urlColumns.map(placeholder).joined(separator: ", ")))"
    throw TableError(
      .usage,
      "the file is \(table), and \(cause): name one, as in \(Self.flag(placeholder(urlColumns.first ?? 0))). "
        + "If each whole line is a URL, pass --format urls")
  }

  /// Returns nil if the rows are scalars, and so have no columns.
  ///
  /// - Parameter values: the first JSON rows. The first row supplies the column names.
  init?(ofJSON values: [JSONValue]) throws(TableError) {
    guard let first = values.first, first.kind == .object || first.kind == .array else { return nil }
    let names = first.members?.map(\.key.string) ?? (first.elements ?? []).indices.map { "\($0 + 1)" }
    let rows = values.map { value -> Row in
      let fields = value.fields
      return (value.elements ?? names.map { fields[$0] ?? .null }).prefix(names.count).map {
        ArraySlice(($0.string ?? "").utf8)
      }
    }
    var urlColumns = names.indices.filter { names.count == 1 || Columns.namesURL(names[$0]) }
    if urlColumns.isEmpty {
      urlColumns = Self.candidates(in: rows) { $0.prefix(4).map { $0 | 0x20 }.elementsEqual("http".utf8) }
    }
    guard urlColumns.count == 1 else {
      let example = Self.flag(urlColumns.first.map { names[$0] } ?? "url")
      throw TableError(.usage, "name the field that holds each row's URL, as in \(example)")
    }
    self.init(urlColumns[0], names, rows) { names[$0] }
  }

  /// Chooses the column at `index`. Sets `warning` if its URLs are all on one site, while a column with a heading such
  /// as `website` names several sites.
  private init(_ index: Int, _ headings: [String], _ rows: [Row], placeholder: (Int) -> String) {
    self.placeholder = placeholder(index)
    label = RowPlaceholder(self.placeholder).number.map { "column \($0)" } ?? "'\(self.placeholder)'"
    func isSiteColumn(_ other: Int) -> Bool {
      Self.siteHeadings.contains(headings[other].lowercased())
        && Set(Self.origins(in: other, of: rows).map(\.authority)).count > 1
    }
    let isNamed = Columns.namesURL(self.placeholder) || Self.siteHeadings.contains(self.placeholder.lowercased())
    guard !isNamed, Self.origins(in: index, of: rows).count == 1,
      let other = headings.indices.first(where: isSiteColumn)
    else { return }
    // Count the rows whose URL contains the site from the other column. A majority sets `refersToSites`.
    let referring = rows.count { row in
      guard index < row.count, let site = Self.origins(in: other, of: [row]).first else { return false }
      return Heading.normalized(row[index]).lowercased().contains(site.authority.trimmingPrefix("www."))
    }
    refersToSites = 2 * referring > rows.count
    warning =
      "the URLs in \(label) are all on one site, and '\(headings[other])' names different ones: choose the column "
      + "with \(Self.flag(placeholder(other))) or \(Self.flag(self.placeholder))"
  }

  private static func flag(_ placeholder: String) -> String {
    "--url '{{\(placeholder.replacing("'", with: #"'\''"#))}}'"
  }

  /// Returns the columns that may hold the URLs. If the first row has a URL, that row alone decides, and otherwise all
  /// rows do. A column qualifies if it has more than half as many URLs as the column with the most. Columns with only
  /// bare hosts count only if no column has complete URLs, because a file name such as `a.pdf` looks like a host.
  private static func candidates(in rows: [Row], where isURL: (ArraySlice<UInt8>) -> Bool) -> [Int] {
    let deciding = rows.first?.contains(where: isURL) == true ? rows.prefix(1) : rows[...]
    var counts: [Int: (all: Int, complete: Int)] = [:]
    for row in deciding {
      for (column, cell) in row.enumerated() where isURL(cell) {
        counts[column, default: (0, 0)].all += 1
        if cell.offset(after: "://") != nil { counts[column]?.complete += 1 }
      }
    }
    let maxCount = counts.values.map(\.all).max() ?? 0
    let frequent = counts.filter { 2 * $0.value.all > maxCount }
    let complete = frequent.filter { $0.value.complete > 0 }
    return (complete.isEmpty ? frequent : complete).keys.sorted()
  }

  private struct Origin: Hashable {
    let isSecure: Bool
    let authority: String
  }

  private static func origins(in column: Int, of rows: [Row]) -> Set<Origin> {
    Set(
      rows.compactMap { row in
        guard column < row.count, case .url(let text) = URLLine(row[column]), let url = URLAuthority(ofURL: text[...])
        else { return nil }
        let authority = Heading.normalized(text[url.host.startIndex..<url.endIndex]).lowercased()
        return Origin(isSecure: text.firstIndex(of: UInt8(ascii: ":")) == "https".count, authority: authority)
      })
  }
}
