import Fetch
import Flags
import Glibc
import JSON
import Job
import Loop
import Messages
import Pagination

/// Implements `--events`: writes a job's results and notices to standard output as JSON lines, for another program to
/// read (see `reference/output.md`).
///
/// Writes block until the reader catches up. This provides backpressure, and unread results stay in the journal.
///
/// Guarded by: the loop's thread, on which the command runs.
final class EventWriter: JobView, @unchecked Sendable {
  let drawsProgress = false
  let needsValidation = false

  private let output: OutputFile
  /// Also gets each result, if a job without a state directory has an output file.
  private let copy: ResultWriter?
  private let isCrawl: Bool
  /// Picks the members of a result's value that go into an event's `fields`.
  private let fields: ResultFields
  private let onClose: () -> Void
  /// Extracts the rows from each response, if the output is split into rows.
  private var pages: PageReader?
  /// Detects extraction selectors that match nothing.
  private var selectors: SelectorWatch
  /// The warnings found in the results so far, kept to detect the first occurrence of each code.
  private var resultWarnings = WarningCounts()
  /// The warning codes already written, because a `.warning` notice is written only once per code.
  private var reportedCodes: Set<String> = []
  /// Whether every result so far was a 401, 402 or 403 error, which `end` reports. Nil before the first result.
  private var isAllDenied: Bool?
  /// Detects that the reader has closed standard output.
  private var watch: Watch?

  /// - Parameter onClose: called when the reader has closed standard output or a write has failed. It may be called
  ///   more than once.
  init(_ plan: SubmitPlan, copyingTo copy: ResultWriter?, on loop: EventLoop, onClose: @escaping () -> Void)
    throws(UsageError)
  {
    let choice = plan.output
    output = try OutputFile("-")
    self.copy = copy
    isCrawl = choice.isCrawl
    self.onClose = onClose
    // Collect the names for `ResultFields`. `reserved` has the bookkeeping members of a crawl or of pagination, which
    // are left out of an event's `fields`. The other lists have the members that every event must include.
    let reserved =
      choice.isCrawl
      ? CrawlArgument.fieldNames + [LinkSelectors.field] : plan.request.paginates ? PageOutcome.fieldNames : []
    let saved = plan.request.save == nil ? [] : SaveArgument.fieldNames
    let converted = choice.hasMarkdown ? [MarkdownArgument.field] : []
    let change = choice.hasChanges ? [PageChange.field] : []
    fields = ResultFields(expected: choice.extracted + converted + saved + change, reserved: reserved)
    pages = choice.split.map { PageReader($0, isCrawl: choice.isCrawl) }
    selectors = SelectorWatch(choice)
    // Watch for a closed pipe, because a job may write nothing for hours. epoll rejects a regular file, which needs no
    // watch.
    watch = try? loop.watch(STDOUT_FILENO, .failed) { [self] _ in
      close()
      output.fail(FileError("write", code: EPIPE))
      onClose()
    }
  }

  var failure: JobError? { output.failure ?? copy?.output.failure }

  /// Stops watching standard output.
  func close() { watch.take()?.cancel() }

  func start(rows: Int) { write("start") { $0.member("rows", rows) } }

  /// Writes the `end` event, which has the settings that the reading program needs to continue the job in another run.
  /// `interval_s` is the time between requests under a rate limit. `stop_after` is included only if all responses were
  /// 401, 402 or 403, but too few to stop the job.
  func end(limit: JSONValue, stopAfter: Int) {
    write("end") {
      $0.member("interval_s", ifPresent: limit["rate_per_s"]?.double.map { 1 / $0 })
      if stopAfter > 0, isAllDenied == true { $0.member("stop_after", stopAfter) }
    }
  }

  func show(_ notice: Notice) {
    switch notice {
    case .info(let text): log(text, level: "info")
    case .alert(let text): log(text, level: "warning")
    case .warning(let code, let text): if reportedCodes.insert(code).inserted { warn(code, text) }
    case .caution(let code, let text): warn(code, text)
    case .progress(let bar, let isLogged, let isHostDown):
      if isLogged { log(bar.logText, level: isHostDown ? "warning" : "info") }
    case .progressEnded: break
    }
  }

  /// Writes a `result` event for one result, preceded by any new warnings that the result causes.
  func add(_ line: ArraySlice<UInt8>) {
    guard failure == nil else { return onClose() }
    copy?.add(line)
    let result = JSONValue(trusted: line)
    let previousCount = resultWarnings.entries.count
    resultWarnings.add(ofResult: line)
    for entry in resultWarnings.entries[previousCount...] { show(.warning(code: entry.code, entry.example)) }
    // A crawl's setup result, such as a fetch of robots.txt, is not emitted. Only its warnings are.
    if isCrawl, let setup = CrawlSetup(line) {
      for text in setup.remarks { warn("robots_unreachable", text) }
      return
    }
    isAllDenied = isAllDenied != false && (401...403).contains(result["error"]?["http"]?["status"]?.int ?? 0)
    for text in selectors.observe(result) { warn("no_match", text) }
    let rows = pages?.page(of: result)?.rows
    let event = JSONValue.object { event in
      event.member("event", "result")
      event.member("result", result)
      if pages != nil, result["status"]?.isString("ok") == true {
        event.array("rows") { list in rows?.forEachElement { list.value($0) } }
      } else {
        event.object("fields") { fields.write(of: result["value"], into: &$0) }
      }
    }
    output.add(event.bytes)
  }

  func flush() {
    output.flush()
    copy?.flush()
    if failure != nil { onClose() }
  }

  /// Writes and returns the warnings that need all results, such as for a selector that never matched.
  @discardableResult func endResults() -> WarningCounts {
    copy?.end()
    var counts = WarningCounts()
    for text in selectors.unreported { warn("no_match", text) }
    for text in selectors.warnings { counts.add(code: "no_match", text) }
    for (code, text) in pages?.warnings ?? [] {
      warn(code, text)
      counts.add(code: code, text)
    }
    flush()
    return counts
  }

  private func log(_ text: String, level: String) {
    write("log") {
      $0.member("level", level)
      $0.member("message", text)
    }
  }

  private func warn(_ code: String, _ text: String) {
    write("warning") {
      $0.member("code", code)
      $0.member("message", text)
    }
  }

  /// Writes an event of the type `name`, and flushes it at once.
  private func write(_ name: String, _ members: (inout JSONWriter) -> Void) {
    let event = JSONValue.object {
      $0.member("event", name)
      members(&$0)
    }
    output.add(event.bytes)
    flush()
  }
}
