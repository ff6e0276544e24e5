import Clockwork
package import Fetch
import JSON
package import Loop
package import Messages
package import Tables

/// Reads an input file and produces its tasks, either as one JSON document or as lines that are generated while the
/// file is read. It can also produce the items of a pool (a set of values that tasks draw from).
///
/// Call `document` once. If it returns nil, call `nextLines` or `nextEncodedLines` until that returns nil.
///
/// Guarded by: the loop's thread, on which the command runs.
package final class TaskSource: @unchecked Sendable {
  package struct Options {
    /// How rows are converted to tasks.
    package var makerOptions = TaskMaker.Options()
    /// Whether a file without tasks is valid, as for a batch to which tasks can be added later.
    package var allowsEmpty = false
    /// The column that has each row's id.
    package var idColumn: String?
    /// Returns whether a task could upload the given file, which helps to distinguish a heading from a first row that
    /// names a file. Nil if the files are on other hosts.
    package var canUpload: ((StoredFile) -> Bool)?

    package init() {}
  }

  /// The input's name in messages.
  package let name: String
  /// Warnings about guesses that may be wrong, such as which column has the URLs. Each includes its fix.
  package private(set) var warnings: [(code: String, text: String)] = []
  private let loop: EventLoop
  private let onEnd: (RowWarnings) -> Void
  private var options: Options
  private var buffer: InputBuffer
  /// A task maker converts the rows of a table or list to tasks. Nil if the file is JSON that can be sent unchanged.
  private var maker: TaskMaker?
  private var hasReadAll = false
  private var hasEnded = false

  /// Reads only as much as it needs to detect the format.
  ///
  /// - Parameter onEnd: called once all rows are read.
  package init(_ input: InputFile, _ options: Options, on loop: EventLoop, onEnd: @escaping (RowWarnings) -> Void)
    async throws(JobError)
  {
    self.options = options
    self.loop = loop
    self.onEnd = onEnd
    name = input.name
    buffer = InputBuffer(input)
    try await buffer.read(on: loop, until: InputForm.isDecided)
    if let column = options.idColumn { try assignIDs(from: column) }
    while let container = try await container(in: input) {
      buffer = InputBuffer(container)
      try await buffer.read(on: loop, until: InputForm.isDecided)
    }
    guard options.makerOptions.sheet == nil || buffer.stage.origin == .sheet else {
      throw .refusal("--sheet needs an .xlsx workbook, and \(name.printable) is not one")
    }
    if InputForm.isPlainJSON(buffer.text), self.options.makerOptions.passesThrough(buffer.text[...]) { return }
    try await buffer.read(on: loop) { $0.count >= TableLimits.headBytes }
    maker = try chooseMaker()
    if let text = maker?.urlColumnWarning { warnings.append(("url_column", text)) }
  }

  // MARK: Properties

  /// A message that says which format was detected; nil for JSON that is sent unchanged.
  package var note: String? {
    let parts = maker.map { [buffer.stage.note, $0.formatDescription].compactMap(\.self) } ?? []
    return parts.isEmpty ? nil : parts.joined(separator: ": ").printable
  }

  /// Whether `nextEncodedLines` returns gzip.
  package var isCompressed: Bool { maker == nil && buffer.isGzip }
  /// The number of invalid lines that `--skip-invalid` has turned into failing tasks so far.
  package var invalidCount: Int { maker?.invalidLines.count ?? 0 }
  /// The latest row's line number; nil for JSON input, where each line is one task.
  package var lineNumber: Int? { maker?.returnsRawJSON == false ? maker?.line : nil }
  /// The digest of each row that `nextLines` has just returned, with which a later run of the command recognizes the
  /// row. Empty for a file of tasks, or unless the options set `digestsRows`.
  package var rowDigests: [OnceKey] { maker?.rowDigests ?? [] }
  /// Like `rowDigests`, but ignoring how a spreadsheet formats the cells.
  package var normalizedRows: [NormalizedRow] { maker?.normalizedRows ?? [] }
  /// Like `rowDigests` and `normalizedRows`, but as computed by an earlier run that mistook the first row for headings.
  package var formerRows: [(content: OnceKey, normalized: NormalizedRow)] { maker?.formerRows ?? [] }
  /// Whether an earlier run may have mistaken the first row for headings.
  package var hasFormerHeading: Bool { maker?.hasFormerHeading ?? false }
  /// The order of day and month in the file's dates.
  package var dateOrder: DateOrder { maker?.dateOrder ?? DateOrder() }

  /// Returns the first table column that a `{{…}}` placeholder in `text` refers to.
  package func firstColumn(namedIn text: String) -> String? { maker?.firstColumn(namedIn: text) }

  // MARK: Reading

  /// The body of `POST /batches`; nil if the input consists of lines.
  ///
  /// - Parameter batchName: replaces the document's own name.
  /// - Returns: the body, and also the file's raw bytes if they are that body compressed with gzip.
  package func document(batchName: String? = nil) async throws(JobError) -> (body: [UInt8], gzip: [UInt8]?)? {
    // A pool item can be any JSON value, so a document of items would look like one item.
    guard !options.makerOptions.makesItems,
      // Rows that are converted to tasks never form a document, and neither does a blank file that is allowed to be
      // empty.
      maker?.returnsRawJSON ?? !(options.allowsEmpty && InputForm.isEmpty(buffer.text)),
      try InputForm(of: buffer.name, head: maker?.head ?? buffer.text) == .document
    else { return nil }
    var text: [UInt8] = []
    if maker == nil {
      try await buffer.read(on: loop) { $0.count > InputForm.maxDocumentBytes }
      text = buffer.text
    }
    while maker != nil, text.count <= InputForm.maxDocumentBytes, let piece = try await nextLines() { text += piece }
    try InputForm.checkSize(of: text, name)
    do throws(TableError) { text = try maker?.merged(document: text) ?? text } catch { throw failure(error) }
    try InputForm.checkSize(of: text, name)
    let body = try InputForm.body(of: name, document: text, name: batchName)
    return (body, isCompressed && body == text ? buffer.bytes : nil)
  }

  /// The next piece of NDJSON, which may end within a line if the file is sent unchanged; nil at the end.
  ///
  /// - Throws: one error for all invalid lines, instead of returning nil.
  package func nextLines() async throws(JobError) -> [UInt8]? {
    while true {
      do { if let piece = try maker?.next() { return piece } } catch { throw failure(error) }
      guard !hasReadAll else { break }
      let piece = try await buffer.nextText(on: loop)
      hasReadAll = piece.isEmpty
      if maker == nil { return hasReadAll ? nil : piece }
      if hasReadAll { maker?.end() } else { maker?.append(piece) }
    }
    guard let maker else { return nil }
    if !exchange(&hasEnded, with: true) { onEnd(maker.warnings) }
    // A table that produced no task is an error, unless `allowsEmpty` is set. Raw JSON and pool items may be empty.
    guard maker.count == 0, !maker.returnsRawJSON, !options.makerOptions.makesItems, !options.allowsEmpty else {
      return nil
    }
    throw JobError(
      "\(name.printable) contains no tasks: all of its rows are empty, skipped, or treated as headings "
        + "(--no-headings makes the first one a row)")
  }

  /// Like `nextLines`, but a file that `isCompressed` is not decompressed.
  package func nextEncodedLines() async throws(JobError) -> [UInt8]? {
    guard isCompressed else { return try await nextLines() }
    let piece = try await buffer.nextBytes(on: loop)
    return piece.isEmpty ? nil : piece
  }

  // MARK: Detecting the format

  /// Makes each task's id the value of this column. A file of tasks has no columns, so it allows only `id`.
  private func assignIDs(from column: String) throws(JobError) {
    var plain = TaskMaker.Options()
    plain.format = options.makerOptions.format
    plain.template = options.makerOptions.template
    if !plain.passesThrough(buffer.text[...]) {
      options.makerOptions.overrides = (options.makerOptions.overrides ?? .null).setting(
        "id", to: .string("{{\(column)|trim}}"))
    } else if column != "id" {
      throw .refusal("\(name) has tasks, not columns; use --id-column id")
    }
  }

  /// Returns a reader (`InputStage`) that unwraps the input if the input is a zip archive or a sitemap; otherwise nil.
  private func container(in input: InputFile) async throws(JobError) -> (any InputStage)? {
    if buffer.stage === input, ZipArchive.hasSignature(buffer.text) {
      return try await ArchiveStage(buffer, in: input, sheet: options.makerOptions.sheet, on: loop)
    }
    let allowsSitemap = [.auto, .urls].contains(options.makerOptions.format) && buffer.stage.origin == .file
    return allowsSitemap && SitemapReader.isXML(buffer.text) ? SitemapStage(buffer, name: name) : nil
  }

  /// Creates the converter from rows to tasks, and decides whether the first line is a heading. Returns nil if the
  /// input needs no conversion.
  private func chooseMaker() throws(JobError) -> TaskMaker? {
    let head = buffer.text.prefix(TableLimits.headBytes)
    let isWhole = buffer.text.count < TableLimits.headBytes
    func start(_ makerOptions: TaskMaker.Options) throws(JobError) -> TaskMaker {
      do {
        return try TaskMaker(
          makerOptions, name: buffer.name, origin: buffer.stage.origin, head: head, isWholeFile: isWhole)
      } catch {
        throw JobError(error, in: name, advice: error.code == .charset ? InputEncoding.advice(for: buffer.text) : "")
      }
    }
    let maker = try start(options.makerOptions)
    guard maker.guessesHeading else { return maker.changesNothing ? nil : maker }
    let heading = UploadHeading(options.makerOptions, canUpload: options.canUpload) { trial in
      var maker = try? start(trial)
      maker?.append(Array(head) + (isWhole ? [0x0a] : []))
      return maker
    }
    // If the rows name files to upload, those paths show whether the first line is a heading or data.
    switch heading {
    case .data:
      options.makerOptions.hasNoHeadings = true
      return try start(options.makerOptions)
    case .doubtful(let path): warnAboutHeading("so '\(path)' is not uploaded")
    case .heading: break
    case .unrelated:
      if let cell = maker.doubtfulHeading { warnAboutHeading("although \(cell) resembles the cells below") }
    }
    return maker
  }

  private func warnAboutHeading(_ clause: String) {
    warnings.append(("first_line", "the first line is taken for a heading, \(clause); otherwise use --no-headings"))
  }

  private func failure(_ error: TableError) -> JobError {
    guard error.code == .invalidLines, !options.makerOptions.makesItems else { return JobError(error, in: name) }
    let them = error.invalidLines.count == 1 ? "it" : "them"
    let fix = "fix \(them), or pass --skip-invalid to run the others and get an error result for \(them)"
    return JobError(error, in: name, advice: "\nno task was run: \(fix)")
  }
}
