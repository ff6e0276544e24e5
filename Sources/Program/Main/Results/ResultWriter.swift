import JSON
import Messages

/// Writes results as they come, in the form that was asked for.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ResultWriter: @unchecked Sendable {
  let output: OutputFile
  private var isCrawl = false
  /// One of the three is there.
  private var pages: PageWriter?
  @exclusivity(unchecked) private var rows: ResultRows?
  @exclusivity(unchecked) private var table: ResultTable?
  @exclusivity(unchecked) private var selectors = SelectorWatch()
  /// A buffer that all rows reuse.
  @exclusivity(unchecked) private var row: [UInt8] = []
  private var hasEnded = false
  private(set) var count = 0
  /// How many elements a JSON array has so far; nil for any other format.
  private var elements: Int?

  init(_ choice: OutputChoice, _ output: OutputFile) {
    (self.output, elements) = (output, choice.isArray ? 0 : nil)
    pages = choice.split.map { PageWriter($0, choice) }
    rows = pages == nil ? choice.rows : nil
    if let note = choice.formatNote { Terminal.say(note) }
    (isCrawl, selectors) = (choice.isCrawl, SelectorWatch(choice))
  }

  /// For the person at a terminal so many columns wide.
  init(tableOf names: [String]?, width: Int, _ output: OutputFile) {
    (table, self.output) = (ResultTable(names: names, width: width), output)
  }

  /// Whether it looks into the lines, which must then be valid JSON.
  var parsesLines: Bool { rows?.isVerbatim != true }

  var hasMissedRows: Bool { pages?.hasMissedRows ?? false }

  /// What the output lacks. Read it after `end()`.
  var warnings: WarningCounts {
    var counts = WarningCounts()
    for message in selectors.warnings { counts.add(code: "no_match", message) }
    for message in rows?.emptyColumns ?? [] { counts.add(code: "empty_column", message) }
    for message in rows?.omittedColumns ?? [] { counts.add(code: "omitted_columns", message) }
    for (code, message) in pages?.warnings ?? [] { counts.add(code: code, message) }
    return counts
  }

  func add(_ line: ArraySlice<UInt8>) {
    if isCrawl, let setup = CrawlSetup(line) {
      output.omittedResults += 1
      return say(setup.remarks)
    }
    count += 1
    if selectors.isWatching, let result = try? JSONValue.parse(line) { say(selectors.observe(result)) }
    guard parsesLines || elements != nil else { return output.add(line) }
    writePages { pages throws(Failure) in try pages.add(line, write: write) }
    table?.take(line)
    row.removeAll(keepingCapacity: true)
    let remarks = rows?.take(line, into: &row)
    write(row)
    say(remarks)
  }

  /// All that has come was handed over: the moment to let it be seen.
  func flush() {
    if let page = table?.page() { output.write(Array(page.utf8)) }
    output.flush()
  }

  /// No more results come.
  func end() {
    guard !exchange(&hasEnded, with: true) else { return }
    var bytes: [UInt8] = []
    writePages { pages throws(Failure) in try pages.end(write: write) }
    let remarks = rows?.end(into: &bytes) ?? pages?.remarks
    write(bytes)
    if let elements = elements.take() { output.write(Array((elements == 0 ? "[]\n" : "\n]\n").utf8)) }
    flush()
    say((remarks ?? []) + selectors.unreported)
  }

  private func writePages(_ body: (PageWriter) throws(Failure) -> Void) {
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

  /// A progress bar may stand where the lines go.
  private func say(_ remarks: [String]?) {
    for remark in remarks ?? [] {
      if Terminal.errorIsTerminal { Terminal.draw("\r\u{1b}[J") }
      Terminal.say(remark)
    }
  }
}
