import Batch
package import JSON
package import Messages

/// Converts an input file to tasks incrementally. The file may be a URL list, a table, JSON rows or JSON tasks. Rows
/// fill a template, which is a task with placeholders such as `{{url}}`. Alternatively, rows become items: values that
/// a pool later combines into tasks.
///
/// Pass each chunk to `append`, then call `next` until it returns nil. Do the same after `end`. Memory use does not
/// grow with the file, and the output does not depend on how the input is chunked.
package struct TaskMaker: Sendable {
  package struct Options: Sendable {
    package var format = FileFormat.auto
    package var template: RowTemplate?
    /// Whether the first row of a table is data, regardless of how it looks.
    package var hasNoHeadings = false
    /// Whether `next` returns one task at a time, so that `line` is the line of that task.
    package var returnsTasksSingly = false
    /// Whether to produce items and not tasks: an object for each table row, or a string for each line of a list.
    package var makesItems = false

    /// Whether an invalid line becomes a task that fails with `bad_arguments`, instead of rejecting the file.
    package var skipsInvalid = false
    /// Whether each task's `meta` gets all cells of its row.
    package var keepsColumns = false
    /// Whether each row is a site to crawl. The task's `id` is then its URL, and `meta.site` is the cell as written.
    package var listsSites = false
    /// A partial task with the fields to use where the template or task sets none. Its `args` apply only to `http`
    /// tasks.
    package var defaults: JSONValue?
    /// A partial task whose fields take precedence over the template or task.
    package var overrides: JSONValue?
    /// Whether to hash each row into `rowDigests`, by which a rerun recognizes the rows that were already sent.
    package var digestsRows = false
    /// Whether the lines of a task file (JSON tasks, not rows for a template) are validated and hashed like rows,
    /// before defaults and overrides apply.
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
      let text = Whitespace.trimmed(head)
      return makesItems || format == .tasks || text.first == UInt8(ascii: "{") && !JSONRows.holdsURLs(text)
    }
  }

  /// The detected format, as a noun phrase for the user; nil for JSON that is sent unchanged.
  package let formatDescription: String?
  /// The number of tasks or items produced so far.
  package private(set) var count = 0
  /// Whether the file's bytes can be sent unchanged.
  package var changesNothing: Bool { source.kind == .json && !source.isTranscoded && taskFile == nil }
  /// Whether `next` returns chunks of the file's JSON text in UTF-8, possibly one document, instead of one task per
  /// line.
  package var returnsRawJSON: Bool { source.kind == .json }

  /// Whether a header row is skipped on heuristics alone, because the template uses only column numbers.
  package var guessesHeading: Bool { source.hasHeading && rowTasks?.usesOnlyColumnNumbers == true }

  /// A cell of the skipped header row that resembles the cells below it, so that the row may really be data. It is
  /// quoted for use in a warning.
  package var doubtfulHeading: String? { source.doubtfulHeading.map { TableError.quoted($0) } }

  /// A warning, with a fix, that the URLs may be in a different column than the detected one.
  package var urlColumnWarning: String? { rowTasks?.urlColumn?.warning }

  /// Whether an earlier run on the same file may have read the first row as headings, although this run treats it as
  /// data. Row hashes include the headings, so that run would have stored different hashes for the same rows.
  package var hasFormerHeading: Bool { source.formerColumns != nil }

  /// The beginning of the file in UTF-8 if `returnsRawJSON`; otherwise empty.
  package let head: [UInt8]

  /// Warnings about the rows read so far.
  package var warnings: RowWarnings { source.warnings }

  /// The line in the file on which the latest row begins.
  package var line: Int { source.line }

  /// A content hash of the input row of each line that `next` has just returned. A rerun uses these hashes to recognize
  /// rows that were already sent. Empty for a task file, unless `treatsTasksAsRows` is set.
  package private(set) var rowDigests: [OnceKey] = []
  /// Like `rowDigests`, but independent of number and date formatting, so that rows are still recognized after a
  /// spreadsheet has saved the file again. Empty if the template is a plain GET, which is safe to repeat.
  package private(set) var normalizedRows: [NormalizedRow] = []
  /// The hashes in `rowDigests` and `normalizedRows`, as an earlier run would have computed them (see
  /// `hasFormerHeading`). Empty if they would not differ.
  package private(set) var formerRows: [(content: OnceKey, normalized: NormalizedRow)] = []
  /// Whether the dates in the normalized rows so far put the day or the month first.
  package private(set) var dateOrder = DateOrder()

  /// Whether to compute `normalizedRows`.
  private var normalizesRows = false
  /// Whether the tasks may modify data, because the template is not a plain GET. If so, cells with formula errors such
  /// as `#N/A` cause a warning.
  private var mayWrite = false
  /// Hashes the rows; nil if no hashes are needed.
  private var digest: RowDigest?
  /// Hashes rows with the headings that an earlier run may have used; nil if the hashes would be the same.
  private var formerDigest: RowDigest?
  /// `next` returns once its output has reached this size.
  private let outputChunkBytes: Int
  private var source: RowSource
  /// Builds the task for each row; nil for items and task files.
  private var rowTasks: RowTasks?
  /// Merges and validates the tasks of a JSON file; nil if they are sent unchanged, or the file holds rows.
  private var taskFile: TaskFile?
  private let skipsInvalid: Bool
  private var hasEnded = false

  /// The invalid lines so far.
  package private(set) var invalidLines = InvalidLines()

  /// - Parameters:
  ///   - name: the file name.
  ///   - head: the first `TableLimits.headBytes` bytes of the file, or all of a shorter file.
  ///   - isWholeFile: whether `head` is the entire file.
  package init(
    _ options: Options, name: String, origin: TextOrigin = .file, head: ArraySlice<UInt8>, isWholeFile: Bool
  ) throws(TableError) {
    let encoding = origin == .file ? try TextEncoding(of: head, isWholeFile: isWholeFile) : .utf8
    var reader = TextReader(encoding)
    let text = reader.read(head, isLast: isWholeFile)
    let layers = TaskLayers(defaults: options.defaults, overrides: options.overrides)
    let template = options.makesItems ? nil : try RowTemplate.merged(options.template, layers)
    let kind = FileKind(options, name: name, origin: origin, text: text, isWholeFile: isWholeFile, template: template)
    outputChunkBytes = options.returnsTasksSingly ? 1 : TableLimits.outputChunkBytes
    skipsInvalid = options.skipsInvalid && !options.makesItems
    self.head = kind == .json ? Array(text) : []
    let isNamedTable = origin == .sheet || FileKind.hasTableExtension(name)
    var source = try RowSource(
      kind, encoding, origin, text, isWholeFile, template: template, hasNoHeadings: options.hasNoHeadings,
      isNamedTable: isNamedTable)
    if kind == .json || kind == .tasks {
      if options.rewritesTasks, !isWholeFile || !Whitespace.isBlank(text) { taskFile = try TaskFile(layers) }
      if kind == .tasks, options.treatsTasksAsRows, options.digestsRows {
        digest = RowDigest(columns: [])
        normalizesRows = true
      }
    } else if let template {
      rowTasks = try RowTasks(template, options, &source, text, isWholeFile)
      if options.digestsRows {
        digest = RowDigest(columns: source.columns.headings)
        formerDigest = source.formerColumns.map { RowDigest(columns: $0.headings) }
        if formerDigest == digest { formerDigest = nil }
      }
      mayWrite = !template.isReadOnly
      normalizesRows = mayWrite
    } else if case .table = kind {
      // The rows become items, which are objects keyed by heading, so the headings must be distinct.
      try source.columns.checkNames()
      if options.format == .auto, source.columns.headings.count < 2, !isNamedTable {
        throw TableError(
          .usage,
          "these lines are neither URLs nor a table: write each as JSON, \"ann\", or pass --format csv if the first "
            + "line is a heading")
      }
    }
    self.source = source
    let choice = rowTasks?.urlColumn.map { "; the URLs are in \($0.label)" } ?? ""
    formatDescription = source.formatDescription.map { $0 + choice }
  }

  /// Supplies the next chunk of the file. Call it only when `next` has no more output.
  package mutating func append(_ bytes: [UInt8]) { source.append(bytes[...]) }

  /// Signals the end of the file.
  package mutating func end() {
    source.end()
    hasEnded = true
  }

  /// Returns the next tasks or items, one per line, or nil if more input is needed.
  ///
  /// - Throws: after `end`, one error with all invalid lines, unless `skipsInvalid` is set. After the first invalid
  ///   line, the remaining input is only validated and no task is returned.
  package mutating func next() throws(TableError) -> [UInt8]? {
    if returnsRawJSON { return try source.nextText() }
    var writer = JSONWriter()
    rowDigests.removeAll(keepingCapacity: true)
    normalizedRows.removeAll(keepingCapacity: true)
    formerRows.removeAll(keepingCapacity: true)
    while writer.bytes.count < outputChunkBytes, try nextRow() {
      write(&writer)
      writer.endLine()
      count += 1
      if let digest { rowDigests.append(source.contentHash(digest)) }
      if normalizesRows, !isRejected, let digest { normalizedRows.append(source.normalized(digest, &dateOrder)) }
      if !isRejected, let formerDigest {
        let normalized = normalizesRows ? source.normalized(formerDigest, &dateOrder) : NormalizedRow()
        formerRows.append((source.contentHash(formerDigest), normalized))
      }
      guard isRejected else { continue }
      // Discard the output, and keep reading only to find the other invalid lines.
      writer.bytes.removeAll(keepingCapacity: true)
      rowDigests.removeAll(keepingCapacity: true)
    }
    if isRejected, hasEnded { throw TableError(invalidLines) }
    return writer.bytes.isEmpty ? nil : writer.bytes
  }

  /// Applies the defaults and overrides to the tasks of a file that is one JSON document, which `next` returns
  /// unmerged. Text that is not JSON is returned unchanged.
  package mutating func merged(document text: [UInt8]) throws(TableError) -> [UInt8] {
    guard let taskFile, let document = try? JSONValue.parse(text) else { return text }
    let merged = taskFile.validatedDocument(document, in: text) { task, problem in
      invalidLines.record(problem)
      return InvalidTask.make(problem, id: task["id"], meta: task["meta"])
    }
    if isRejected { throw TableError(invalidLines) }
    return Array(merged.bytes)
  }

  /// The first column of a table that a placeholder in the text names.
  package func firstColumn(namedIn text: String) -> String? {
    source.isList ? nil : rowTasks?.firstColumn(namedIn: text)
  }

  /// Returns the reason why a coordinator would reject the task, or nil if the task is valid.
  package static func validationError(of task: ArraySlice<UInt8>) -> String? {
    do throws(TaskSpecError) {
      _ = try TaskSpec(parsing: task)
      return nil
    } catch { return "\(error.pointer)\(error.pointer.tokens.isEmpty ? "" : ": ")\(error.detail)" }
  }

  /// Whether the file as a whole is rejected, because it has an invalid line that may not be skipped.
  private var isRejected: Bool { invalidLines.count > 0 && !skipsInvalid }

  /// Advances to the next row. If the rest of the file is unreadable, the error also lists the invalid lines found so
  /// far.
  private mutating func nextRow() throws(TableError) -> Bool {
    do throws(TableError) { return try source.next() } catch {
      throw isRejected ? TableError(invalidLines, fatal: error) : error
    }
  }

  /// Writes the task or item for the current row, or records the row as invalid.
  private mutating func write(_ writer: inout JSONWriter) {
    if let problem = source.problem { return reject(problem, &writer) }
    do throws(TableError) {
      if let rowTasks {
        try rowTasks.write(source, to: &writer)
        if mayWrite { source.checkForErrorCells() }
      } else if let taskFile {
        writer.value(try taskFile.validatedTask(source.value))
      } else {
        try source.writeItem(&writer)
      }
    } catch { reject(error.text, &writer) }
  }

  /// Records the current row as invalid. With `skipsInvalid`, writes a substitute task that fails with the reason.
  private mutating func reject(_ cause: String, _ writer: inout JSONWriter) {
    let problem = TableError(.content, "\(source.position)\(cause.hasPrefix("column ") ? "," : ":") \(cause)").text
    invalidLines.record(problem)
    guard skipsInvalid else { return }
    guard let rowTasks else {
      return writer.value(InvalidTask.make(problem, id: source.value["id"], meta: source.value["meta"]))
    }
    writer.value(InvalidTask.make(problem, id: rowTasks.id(source), meta: rowTasks.meta(source)))
  }
}
