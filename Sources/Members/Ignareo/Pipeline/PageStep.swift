internal import Crawl
internal import Fetch
internal import JSON
internal import Messages

/// Page in; fields, added tasks and warnings out. A step has no other effect, because `Page` may run it twice.
protocol PageStep: Sendable {
  func apply(to page: Page, _ output: inout PageOutput) throws
}

/// What the steps have made of one page.
struct PageOutput: Sendable {
  /// Objects with members for the value, before and after those of the response.
  var fields: JSONValue?
  var trailingFields: JSONValue?
  var markdown: String?
  /// Whether `markdown` was made from HTML, and so is saved in its place.
  var isConverted = false
  /// Nil unless `each` has found items.
  var itemsHash: UInt64?
  /// An object with a crawl's `LinkReport`, which ends the value.
  var linkReport: JSONValue?
  /// Set by a step whose value does not describe the response.
  var value: JSONValue?
  /// False if the body belongs neither in the value nor in a file, like the repetition of a listing's last page.
  var hasBody = true
  var children: [ChildTask] = []
  /// These two are set by `ChangeStep`. The probes become children unless the page is in doubt.
  var hasSameContent: Bool?
  var probes: [ChildTask] = []
  var skipped: [(key: OnceKey, reason: String)] = []
  var isBreadthFirst = false
  var warnings: [(code: TaskWarnings.Code, message: String)] = []
  /// The decoded body, for a flow's variables.
  var text: [UInt8]?
  var jsonText: [UInt8]?

  var fieldsWithMarkdown: JSONValue {
    .object { object in
      fields?.forEachMember { object.member($0, $1) }
      if hasBody, let markdown {
        object.member(MarkdownArgument.field, markdown)
      } else {
        object.member(MarkdownArgument.field, JSONValue.null)
      }
    }
  }

  mutating func add(_ found: CrawlChildren) {
    children = children.isEmpty ? found.tasks : children + found.tasks
    isBreadthFirst = isBreadthFirst || found.mustWait
    skipped += found.skipped.map { ($0.key, $0.reason.rawValue) }
    if let warning = found.actionWarning { warnings.append((.actionLinks, warning)) }
    if let warning = found.mergeWarning { warnings.append((.mergedURLs, warning)) }
    guard let report = found.report else { return }
    linkReport = .object { $0.member(LinkReport.field, report.json) }
    guard report.isTruncated else { return }
    let limit = "\(CrawlLimits.reportBytes >> 20) MiB"
    warnings.append((.truncated, "a page has more than \(limit) of URLs, and --skipped lacks the rest of them"))
  }

  /// Hands the added tasks and the warnings to the attempt.
  func commit(to context: TaskContext) throws(TaskFailure) {
    for (code, message) in warnings { context.run.shared.warn(code, message) }
    guard !children.isEmpty || !skipped.isEmpty || isBreadthFirst else { return }
    let additions = try context.additions()
    for child in children { try additions.add(child) }
    for (key, reason) in skipped { additions.skip(key, reason: reason) }
    if isBreadthFirst { additions.isBreadthFirst = true }
  }
}
