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
  /// A crawl's `LinkReport`.
  private var linkReport: JSONValue?
  private var omissions: OmittedLinks?
  var evidence: LinkEvidence?
  /// Set by a step whose value does not describe the response.
  var value: JSONValue?
  /// False if the body belongs neither in the value nor in a file, like the repetition of a listing's last page.
  var hasBody = true
  var children: [ChildTask] = []
  /// These three are set by `ChangeStep`. The probes become children unless the page is in doubt.
  var hasSameContent: Bool?
  var baselineMarkdown: FileContent?
  var probes: [ChildTask] = []
  var skipped: [(key: OnceKey, reason: String)] = []
  /// Whether the page forbids following any of its links.
  var isNofollow = false
  var isBreadthFirst = false
  /// As in `CrawlChildren`.
  private(set) var exhaustsQuota = false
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

  /// An object with the members that end a crawl's value, and that only the command reads.
  var reports: JSONValue? {
    guard linkReport != nil || evidence != nil || omissions != nil else { return nil }
    return .object {
      $0.member(LinkReport.field, ifPresent: linkReport)
      $0.member(LinkEvidence.field, ifPresent: evidence?.json)
      $0.member(OmittedLinks.field, ifPresent: omissions?.json)
    }
  }

  mutating func add(_ found: CrawlChildren) {
    children = children.isEmpty ? found.tasks : children + found.tasks
    isBreadthFirst = isBreadthFirst || found.mustWait
    exhaustsQuota = exhaustsQuota || found.exhaustsQuota
    skipped += found.skipped.map { ($0.key, $0.reason.rawValue) }
    omissions = found.omissions ?? omissions
    if let warning = found.actionWarning { warnings.append((.actionLinks, warning)) }
    if let warning = found.mergeWarning { warnings.append((.mergedURLs, warning)) }
    if let skips = found.skipReport {
      evidence = evidence ?? LinkEvidence()
      evidence?.skipped = skips.isEmpty ? nil : skips.json
    }
    guard let report = found.report else { return }
    linkReport = report.json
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
