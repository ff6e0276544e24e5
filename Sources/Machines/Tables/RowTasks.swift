import Batch
import JSON
import Messages

/// Builds the task for each row of an input file from a template, which is a task with placeholders such as `{{url}}`.
/// The template is merged once with the default and override fields from the command line, then filled with each row's
/// cells.
struct RowTasks: Sendable {
  /// The detected URL column; nil if the template specifies the URL or the file has no columns.
  private(set) var urlColumn: URLColumn?
  private let filler: RowFiller
  /// Fills only the `id`, to identify a row whose task cannot be built.
  private let idFiller: RowFiller?
  /// Whether each task's `meta` gets all cells of its row.
  private let keepsColumns: Bool
  /// Whether each row is a site to crawl.
  private let listsSites: Bool
  /// Whether a placeholder names a column of the file.
  private let namesColumn: @Sendable (RowPlaceholder) -> Bool
  /// Rejects rows whose `method` column would be silently ignored; nil if the check does not apply.
  private var methodColumn: MethodColumn?
  /// Fast paths, for URL lists and for tables, that splice cells into a prebuilt task.
  private var urlStamp: URLStamp?
  private var rowStamp: RowStamp?

  /// - Parameters:
  ///   - template: the template, already merged with the defaults and overrides.
  ///   - text: the beginning of the file.
  ///   - isWholeFile: whether `text` is the entire file.
  init(
    _ template: RowTemplate, _ options: TaskMaker.Options, _ source: inout RowSource, _ text: ArraySlice<UInt8>,
    _ isWholeFile: Bool
  ) throws(TableError) {
    let firstJSONRow = source.kind == .rows ? try source.firstValues(1, in: text, isWholeFile).first : nil
    var template = template
    if options.listsSites {
      let url = template.value["args"]?["url"]?.string
      if url == nil { urlColumn = try source.urlColumn(text, isWholeFile) }
      // `urlColumn` has a warning if the detected column's URLs are all on one site, while another column lists
      // different sites. Crawling the wrong column would direct the load of all rows at one site, so the warning is
      // fatal here. The exception is URLs that contain those other sites, as web archive URLs do (`refersToSites`).
      if let warning = urlColumn?.warning, urlColumn?.refersToSites == false { throw TableError(.usage, warning) }
      template = try template.crawling(url ?? "{{\(urlColumn?.placeholder ?? "1")}}")
    } else if template.lacksURL, options.template?.needsRows != true {
      urlColumn = try source.urlColumn(text, isWholeFile)
      let column = urlColumn?.placeholder ?? "1"
      if template.value["args"]?["method"] == nil { methodColumn = MethodColumn(source, urlColumn: column) }
      template = try template.fetching(column, isList: source.isList)
    } else {
      template = try template.namedByURL()
    }
    guard !options.keepsColumns || options.listsSites || template.value["meta"] == nil else {
      throw TableError(.usage, "--keep-columns sets each task's meta, and the template has one: remove one of them")
    }
    let columns = source.columns
    let isJSON = source.kind == .rows
    // Whether a placeholder in a flow (a multi-step task) is filled from the row. The match is case-sensitive, because
    // the flow may have its own variable whose name differs from a heading only in case.
    func isColumn(_ placeholder: RowPlaceholder) -> Bool {
      isJSON
        ? firstJSONRow?.cell(placeholder.column, number: placeholder.number, ignoresCase: false) != nil
        : columns.has(placeholder)
    }
    namesColumn = { placeholder in
      if isJSON { return firstJSONRow?.cell(placeholder.column, number: nil) != nil }
      return (placeholder.number == nil || !columns.hasHeaderRow) && (try? columns.index(of: placeholder)) != nil
    }
    filler = try RowFiller(template, isColumn: isColumn)
    try filler.check(firstJSONRow)
    idFiller =
      options.skipsInvalid
      ? try template.idOnly().map { id throws(TableError) in
        try RowFiller(id, mayBeConstant: true, isColumn: isColumn)
      } : nil
    keepsColumns = options.keepsColumns
    listsSites = options.listsSites
    try source.resolveColumns(filler.placeholders + (idFiller?.placeholders ?? []))
    source.learnDecimals(text, filler.placeholders)
    if source.isList, filler.copiesURL {
      // Build one task with a marker URL in every placeholder. `URLStamp` replaces the marker with each line's URL.
      let marker = JSONValue.string(URLStamp.marker)
      let values = JSONValue.writing { $0.array { array in for _ in filler.placeholders { array.value(marker) } } }
      let meta = keepsColumns ? JSONValue.object { $0.member(source.listColumn, marker) } : nil
      urlStamp = (try? filler.task(of: values)).flatMap { URLStamp(Self.task($0, meta: meta)) }
    } else if !isJSON {
      rowStamp = RowStamp(filler)
    }
  }

  /// Writes the task for the source's current row.
  func write(_ source: borrowing RowSource, to writer: inout JSONWriter) throws(TableError) {
    try methodColumn?.check(source)
    if let urlStamp, let url = source.plainURL { return urlStamp.write(url, to: &writer.bytes) }
    let filled =
      if let stamped = rowStamp?.task(of: source) { stamped } else {
        try filler.task(of: try source.values(for: filler.placeholders))
      }
    let task =
      keepsColumns && listsSites
      ? filled.setting("meta", to: SiteCells.meta(filled["meta"], with: source.allCells))
      : Self.task(filled, meta: meta(source))
    guard task.bytes.count <= TaskLimits.maxBytes else {
      throw TableError(.content, "the task has \(task.bytes.count) bytes; the limit is 1 MiB")
    }
    writer.value(task)
  }

  /// Whether every placeholder is a column's number.
  var usesOnlyColumnNumbers: Bool { filler.placeholders.allSatisfy { $0.number != nil } }

  /// Returns the first column that a placeholder in `text` refers to.
  func firstColumn(namedIn text: String) -> String? {
    var column: String?
    _ = try? RowPlaceholder.replaced(in: .string(text)) { placeholder in
      if column == nil, namesColumn(placeholder) { column = placeholder.column }
      return nil
    }
    return column
  }

  /// The current row's cells as a task's `meta`; nil without `--keep-columns`.
  func meta(_ source: borrowing RowSource) -> JSONValue? {
    guard keepsColumns else { return nil }
    return listsSites ? SiteCells.meta(nil, with: source.allCells) : source.allCells
  }

  /// The `id` for the current row, for use when its task cannot be built; nil if the `id` cannot be built either.
  func id(_ source: borrowing RowSource) -> JSONValue? {
    guard let idFiller, let values = try? source.values(for: idFiller.placeholders, from: filler.placeholders.count)
    else {
      return nil
    }
    return (try? idFiller.rendered(values))?["id"]
  }

  /// Appends `meta` to a task that has none, without reserializing the task.
  private static func task(_ task: JSONValue, meta: JSONValue?) -> JSONValue {
    guard let meta else { return task }
    var bytes = Array(task.bytes.dropLast())
    bytes += #","meta":"#.utf8
    bytes += meta.bytes
    bytes.append(UInt8(ascii: "}"))
    return JSONValue(trusted: bytes[...])
  }
}
