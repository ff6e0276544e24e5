import JSON
package import Messages

/// A message about the output for the user.
package enum OutputEvent: Sendable {
  /// A notice that the file's extension suggests another format.
  case formatNote(String)
  /// A finding about the results, which may come while a progress bar is shown.
  case remark(String)
  /// The new output is incomplete, so the last complete output was kept under this name.
  case keptPrevious(name: String)
}

/// Lays out results for a terminal, one page at a time.
package protocol ResultPager {
  mutating func add(_ line: ArraySlice<UInt8>)
  /// The text for the results since the last page.
  mutating func page() -> String
}

/// Writes results as they arrive, in the chosen format.
///
/// Guarded by: the loop's thread, on which the command runs.
package final class ResultWriter: @unchecked Sendable {
  package let output: OutputFile
  private let emit: (OutputEvent) -> Void
  private var isCrawl = false
  /// Exactly one of `pages`, `rows` and `pager` is set. `pages` splits each result into several rows, `rows` writes one
  /// row per result, and `pager` formats results for a terminal.
  private var pages: PageWriter?
  @exclusivity(unchecked) private var rows: ResultRows?
  @exclusivity(unchecked) private var pager: (any ResultPager)?
  /// Detects `--extract` and `--each` selectors that match nothing.
  @exclusivity(unchecked) private var selectors = SelectorWatch()
  /// A buffer that all rows reuse.
  @exclusivity(unchecked) private var row: [UInt8] = []
  private var hasEnded = false
  package private(set) var count = 0
  /// The number of elements in a JSON array so far; nil for any other format.
  private var elements: Int?

  package init(_ choice: OutputChoice, _ output: OutputFile, emit: @escaping (OutputEvent) -> Void) {
    self.output = output
    self.emit = emit
    elements = choice.isArray ? 0 : nil
    pages = choice.split.map { PageWriter($0, choice) }
    rows = pages == nil ? choice.rows : nil
    isCrawl = choice.isCrawl
    selectors = SelectorWatch(choice)
    if let note = choice.formatNote { emit(.formatNote(note)) }
  }

  package init(_ pager: any ResultPager, _ output: OutputFile) {
    self.pager = pager
    self.output = output
    emit = { _ in }
  }

  /// Whether the writer parses the lines, which must then be valid JSON.
  package var parsesLines: Bool { rows?.isVerbatim != true }

  /// Whether splitting the results gave no rows although some were expected.
  var hasMissedRows: Bool { pages?.hasMissedRows ?? false }

  /// The warnings about missing rows and columns, complete after `end()`.
  package var warnings: WarningCounts {
    var counts = WarningCounts()
    for message in selectors.warnings { counts.add(code: "no_match", message) }
    for message in rows?.emptyColumns ?? [] { counts.add(code: "empty_column", message) }
    for message in rows?.omittedColumns ?? [] { counts.add(code: "omitted_columns", message) }
    for (code, message) in pages?.warnings ?? [] { counts.add(code: code, message) }
    return counts
  }

  package func add(_ line: ArraySlice<UInt8>) {
    // A crawl's helper tasks, such as reading robots.txt, are not part of the output.
    if isCrawl, let setup = CrawlSetup(line) { return report(setup.remarks) }
    count += 1
    if selectors.isWatching, let result = try? JSONValue.parse(line) { report(selectors.observe(result)) }
    guard parsesLines || elements != nil else { return output.add(line) }
    writePages { pages throws(JobError) in try pages.add(line, write: write) }
    pager?.add(line)
    row.removeAll(keepingCapacity: true)
    let remarks = rows?.add(line, into: &row)
    write(row)
    report(remarks)
  }

  /// Writes the buffered results.
  package func flush() {
    if let page = pager?.page() { output.write(Array(page.utf8)) }
    output.flush()
  }

  /// Call it after the last result.
  package func end() {
    guard !exchange(&hasEnded, with: true) else { return }
    var bytes: [UInt8] = []
    writePages { pages throws(JobError) in try pages.end(write: write) }
    let remarks = rows?.end(into: &bytes) ?? pages?.remarks
    write(bytes)
    if let elements = elements.take() { output.write(Array((elements == 0 ? "[]\n" : "\n]\n").utf8)) }
    flush()
    report((remarks ?? []) + selectors.unreported)
  }

  private func writePages(_ body: (PageWriter) throws(JobError) -> Void) {
    guard let pages, output.failure == nil else { return }
    do { try body(pages) } catch { output.fail(error) }
  }

  private func write(_ lines: [UInt8]) {
    guard elements != nil else { return output.write(lines) }
    for line in lines.split(separator: 0x0a) {
      output.write(Array((elements == 0 ? "[\n" : ",\n").utf8) + line)
      elements? += 1
    }
  }

  private func report(_ remarks: [String]?) { for remark in remarks ?? [] { emit(.remark(remark)) } }
}
