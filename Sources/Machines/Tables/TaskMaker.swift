import Batch
package import JSON
package import Messages

/// Makes tasks of a file as it is read: of a list of URLs, of the rows of a table, of rows in JSON. Or a pool's items.
///
/// Feed it with `take`, fetch with `next` until that gives nil, and once more after `end`. The memory that it needs
/// does not grow with the file, and the same file gives the same bytes in whatever pieces it comes.
package struct TaskMaker: Sendable {
  package struct Order: Sendable {
    package var format = FileFormat.auto
    package var template: RowTemplate?
    /// The first row of a table is a row, whatever it looks like.
    package var hasNoHeadings = false
    /// Each task is handed out by itself, so that `line` is the one that made it.
    package var isOneByOne = false
    /// A pool takes each row as an object, and each line of a list as a text.
    package var makesItems = false

    /// An invalid line becomes a task that fails with `bad_arguments`, and the file is not refused.
    package var skipsInvalid = false
    /// Each task's `meta` has all cells of its row. For sites, see `SiteCells`.
    package var keepsColumns = false
    /// Each row is a site to crawl: its `id` is its URL, and `meta.site` the cell as it was written.
    package var listsSites = false
    /// A partial task for what the template or task does not set. Its `args` apply only to `http` tasks.
    package var defaults: JSONValue?
    /// The same, but it wins over the template or task.
    package var overrides: JSONValue?
    /// Fills `rowDigests`.
    package var digestsRows = false
    /// The lines of a file of tasks are validated and digested like rows, before defaults and overrides apply.
    package var treatsTasksAsRows = false
    /// The name of a workbook's sheet; nil for the first visible one.
    package var sheet: String?

    package init() {}

    /// Whether the tasks of a JSON file must be parsed, and cannot be sent as they are.
    var rewritesTasks: Bool {
      !makesItems && (skipsInvalid || treatsTasksAsRows || defaults != nil || overrides != nil)
    }

    /// Whether a file in UTF-8 that begins with this line of JSON can certainly be sent as it is.
    package func passesThrough(_ head: ArraySlice<UInt8>) -> Bool {
      guard template == nil, !rewritesTasks, format == .auto || format == .tasks else { return false }
      let text = Blank.trimmed(head)
      return makesItems || format == .tasks || text.first == UInt8(ascii: "{") && !JSONRows.holdsURLs(text)
    }
  }

  /// What the file is taken for, as the end of a sentence; nil for JSON that is sent as it is.
  package let note: String?
  /// Tasks or items that were made.
  package private(set) var count = 0
  /// Whether the file's own bytes can be sent.
  package var changesNothing: Bool { source.kind == .json && !source.isRecoded && taskFile == nil }
  /// Whether `next` gives the file's JSON text in UTF-8, which may be a document, and not tasks.
  package var isText: Bool { source.kind == .json }

  /// Whether it skips a heading that no placeholder names.
  package var guessesHeading: Bool { source.hasHeading && rowTasks?.countsColumns == true }

  /// A cell of the skipped first row that resembles those below it, quoted.
  package var doubtfulHeading: String? { source.doubtfulHeading.map { TableError.quoted($0) } }

  /// Why the URLs may be in another column than the one that is fetched, with the fix.
  package var urlColumnDoubt: String? { rowTasks?.urlColumn?.doubt }

  /// Whether an earlier run may have taken the first row for headings.
  package var hasFormerHeading: Bool { source.formerColumns != nil }

  /// The text's beginning in UTF-8.
  package let head: [UInt8]

  /// On the rows so far.
  package var remarks: RowRemarks { source.remarks }

  /// Of the latest row, in the file.
  package var line: Int { source.line }

  /// The content of the row of each line that `next` has just returned.
  /// Empty for a file of tasks, unless the order `treatsTasksAsRows`.
  package private(set) var rowDigests: [OnceKey] = []
  /// Like `rowDigests`, but empty if the tasks only read.
  package private(set) var normalizedRows: [NormalizedRow] = []
  /// Both of these under a former heading; empty if they are the same.
  package private(set) var formerRows: [(content: OnceKey, normalized: NormalizedRow)] = []
  /// Of the normalized rows so far.
  package private(set) var dateOrder = DateOrder()

  private var normalizesRows = false
  private var mayWrite = false
  private var digest: RowDigest?
  private var formerDigest: RowDigest?
  private let pieceBytes: Int
  private var source: RowSource
  /// nil for items and task files.
  private var rowTasks: RowTasks?
  private var taskFile: TaskFile?
  private let skipsInvalid: Bool
  private var hasEnded = false

  /// The invalid lines so far.
  package private(set) var invalid = InvalidLines()

  /// - Parameters:
  ///   - head: the file's first bytes, `TableLimits.headBytes` of them unless it `isWhole`.
  ///   - name: the file's.
  package init(
    _ order: Order, name: String, origin: TextOrigin = .file, head: ArraySlice<UInt8>, isWhole: Bool
  ) throws(TableError) {
    let coding = origin == .file ? try TextCoding(of: head, isWhole: isWhole) : .utf8
    var reader = TextReader(coding)
    let text = reader.read(head, isLast: isWhole)
    let layers = TaskLayers(defaults: order.defaults, overrides: order.overrides)
    let template = order.makesItems ? nil : try RowTemplate.merged(order.template, layers)
    let kind = FileKind(order, name: name, origin: origin, text: text, isWhole: isWhole, template: template)
    pieceBytes = order.isOneByOne ? 1 : TableLimits.pieceBytes
    (skipsInvalid, self.head) = (order.skipsInvalid && !order.makesItems, kind == .json ? Array(text) : [])
    let isNamedTable = origin == .sheet || FileKind.isSheet(name)
    var source = try RowSource(
      kind, coding, origin, text, isWhole, template: template, hasNoHeadings: order.hasNoHeadings,
      isNamedTable: isNamedTable)
    if kind == .json || kind == .tasks {
      if order.rewritesTasks, !isWhole || !Blank.isAll(text) { taskFile = try TaskFile(layers) }
      if kind == .tasks, order.treatsTasksAsRows, order.digestsRows {
        (digest, normalizesRows) = (RowDigest(columns: []), true)
      }
    } else if let template {
      rowTasks = try RowTasks(template, order, &source, text, isWhole)
      if order.digestsRows {
        digest = RowDigest(columns: source.columns.headings)
        formerDigest = source.formerColumns.map { RowDigest(columns: $0.headings) }
        if formerDigest == digest { formerDigest = nil }
      }
      mayWrite = !template.onlyReads
      normalizesRows = mayWrite
    } else if case .table = kind {
      try source.columns.checkNames()
      if order.format == .auto, source.columns.headings.count < 2, !isNamedTable {
        throw TableError(
          .usage,
          "these lines are neither URLs nor a table: write each as JSON, \"ann\", or pass --format csv if the first "
            + "line is a heading")
      }
    }
    self.source = source
    let choice = rowTasks?.urlColumn.map { "; the URLs are in \($0.label)" } ?? ""
    note = source.note.map { $0 + choice }
  }

  /// Only when `next` has given nil.
  package mutating func take(_ bytes: [UInt8]) { source.take(bytes[...]) }

  /// Nothing follows.
  package mutating func end() {
    source.end()
    hasEnded = true
  }

  /// Tasks or items, each a line; nil when more of the file is needed.
  ///
  /// - Throws: after `end`, all invalid lines together, unless they are skipped. From the first one on, the file is
  ///   only validated and no task is returned.
  package mutating func next() throws(TableError) -> [UInt8]? {
    if isText { return try source.nextText() }
    var writer = JSONWriter()
    rowDigests.removeAll(keepingCapacity: true)
    normalizedRows.removeAll(keepingCapacity: true)
    formerRows.removeAll(keepingCapacity: true)
    while writer.bytes.count < pieceBytes, try nextRow() {
      write(&writer)
      writer.endLine()
      count += 1
      if let digest { rowDigests.append(source.content(digest)) }
      if normalizesRows, !isRefused, let digest { normalizedRows.append(source.normalized(digest, &dateOrder)) }
      if !isRefused, let formerDigest {
        let normalized = normalizesRows ? source.normalized(formerDigest, &dateOrder) : NormalizedRow()
        formerRows.append((source.content(formerDigest), normalized))
      }
      guard isRefused else { continue }
      writer.bytes.removeAll(keepingCapacity: true)
      rowDigests.removeAll(keepingCapacity: true)
    }
    if isRefused, hasEnded { throw TableError(invalid) }
    return writer.bytes.isEmpty ? nil : writer.bytes
  }

  /// A JSON document with the defaults and overrides applied to its tasks. Text that is not JSON is returned as it is.
  package mutating func merged(document text: [UInt8]) throws(TableError) -> [UInt8] {
    guard let taskFile, let document = try? JSONValue.parse(text) else { return text }
    let merged = taskFile.document(document, in: text) { task, problem in
      invalid.record(problem)
      return InvalidTask.make(problem, id: task["id"], meta: task["meta"])
    }
    if isRefused { throw TableError(invalid) }
    return Array(merged.bytes)
  }

  /// The first column of a table that a placeholder in the text names.
  package func firstColumn(namedIn text: String) -> String? {
    source.isList ? nil : rowTasks?.firstColumn(namedIn: text)
  }

  /// Why a coordinator would refuse the task; nil for a good one.
  package static func fault(of task: ArraySlice<UInt8>) -> String? {
    do throws(TaskSpecError) {
      _ = try TaskSpec(parsing: task)
      return nil
    } catch { return "\(error.pointer)\(error.pointer.tokens.isEmpty ? "" : ": ")\(error.detail)" }
  }

  private var isRefused: Bool { invalid.count > 0 && !skipsInvalid }

  private mutating func nextRow() throws(TableError) -> Bool {
    do throws(TableError) { return try source.next() } catch {
      throw isRefused ? TableError(invalid, fatal: error) : error
    }
  }

  private mutating func write(_ writer: inout JSONWriter) {
    if let problem = source.problem { return reject(problem, &writer) }
    do throws(TableError) {
      if let rowTasks {
        try rowTasks.write(source, to: &writer)
        if mayWrite { source.checkForErrorCells() }
      } else if let taskFile {
        writer.value(try taskFile.task(source.value))
      } else {
        try source.writeItem(&writer)
      }
    } catch { reject(error.text, &writer) }
  }

  private mutating func reject(_ cause: String, _ writer: inout JSONWriter) {
    let problem = TableError(.content, "\(source.position)\(cause.hasPrefix("column ") ? "," : ":") \(cause)").text
    invalid.record(problem)
    guard skipsInvalid else { return }
    guard let rowTasks else {
      return writer.value(InvalidTask.make(problem, id: source.value["id"], meta: source.value["meta"]))
    }
    writer.value(InvalidTask.make(problem, id: rowTasks.id(source), meta: rowTasks.meta(source)))
  }
}
