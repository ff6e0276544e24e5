internal import Crawl
internal import Fetch
internal import JSON
internal import Messages

/// One stage in processing an HTTP response, such as extracting fields or following links. A step reads the page and
/// writes fields, new tasks and warnings to the output. It must have no other side effects, because steps that turn out
/// to be too slow for the event loop are run again on a background thread.
protocol PageStep: Sendable {
  func apply(to page: Page, _ output: inout PageOutput) throws
}

/// The accumulated output of all steps for one page. Parts of it become the task's result value, a JSON object.
struct PageOutput: Sendable {
  // The parts of the result value.
  /// A JSON object whose members appear in the result value before the response's headers and body.
  var fields: JSONValue?
  /// A JSON object whose members appear in the result value after the response's headers and body.
  var trailingFields: JSONValue?
  /// The page as Markdown, if the task asked for that.
  var markdown: String?
  /// Whether `markdown` was converted from HTML. If so, it is saved instead of the HTML.
  var isConverted = false
  /// A hash of the items (such as the rows of a listing) that the task's `each` selector extracted, or nil if there are
  /// none. It identifies the content of a listing's page when the page's links are followed.
  var itemsHash: UInt64?
  // What a crawl reports about the page's links. `reports` combines these three values.
  /// A crawl's `LinkReport`, which lists the URLs that the page links to and how each was handled.
  private var linkReport: JSONValue?
  /// The links that an offline crawl (one that reads only from the response cache) omitted because they are not cached.
  private var omissions: OmittedLinks?
  /// The facts that a search for dead links needs from this page, such as its links and element IDs. The facts of all
  /// pages are evaluated together later.
  var evidence: LinkEvidence?
  /// Replaces the usual result value. Set by a step whose result does not describe the response.
  var value: JSONValue?
  /// False if the body belongs neither in the value nor in a file, for example when a paginated listing repeats its
  /// last page.
  var hasBody = true
  /// The tasks to add to the batch.
  var children: [ChildTask] = []
  /// Whether the page is unchanged from its baseline, the version that was cached before this job. `ChangeStep`
  /// compares the two, and the cache uses the result to report a change. Nil if they were not compared.
  var hasSameContent: Bool?
  /// The size and hash of the baseline's Markdown, if that differs from `markdown`. It identifies the earlier saved
  /// file that the new Markdown replaces.
  var baselineMarkdown: FileContent?
  /// Tasks that check whether the targets of links that the baseline had, and this page lacks, were removed. The cache
  /// adds them to `children`, unless the page may only look changed because a login has expired.
  var probes: [ChildTask] = []
  /// The links that did not become tasks, each with the deduplication key of its URL and the reason.
  var skipped: [(key: OnceKey, reason: String)] = []
  /// Whether the page forbids following any of its links.
  var isNofollow = false
  /// Whether `children` must wait until the batch's earlier tasks have ended. A crawl with a depth limit needs this to
  /// reach each page through its shortest chain of links.
  var isBreadthFirst = false
  /// Whether `children` alone reach the crawl's page limit for their site, in which case its sitemaps are not read.
  private(set) var exhaustsQuota = false
  var warnings: [(code: TaskWarnings.Code, message: String)] = []
  /// The decoded body, from which a flow (a multi-request task) sets its variables.
  var text: [UInt8]?
  /// Like `text`, but decoded by the charset rules of JSON.
  var jsonText: [UInt8]?

  /// `fields` plus a member for the Markdown, which is null if there is none or `hasBody` is false.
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

  /// The crawl's reports about this page's links, as a JSON object whose members end the result value. Only the
  /// command-line client reads them.
  var reports: JSONValue? {
    guard linkReport != nil || evidence != nil || omissions != nil else { return nil }
    return .object {
      $0.member(LinkReport.field, ifPresent: linkReport)
      $0.member(LinkEvidence.field, ifPresent: evidence?.json)
      $0.member(OmittedLinks.field, ifPresent: omissions?.json)
    }
  }

  /// Merges the tasks, skipped links, warnings and reports that a crawl's link filter produced for this page.
  mutating func add(_ links: CrawlChildren) {
    children = children.isEmpty ? links.tasks : children + links.tasks
    isBreadthFirst = isBreadthFirst || links.mustWait
    exhaustsQuota = exhaustsQuota || links.exhaustsQuota
    skipped += links.skipped.map { ($0.key, $0.reason.rawValue) }
    omissions = links.omissions ?? omissions
    if let warning = links.actionWarning { warnings.append((.actionLinks, warning)) }
    if let warning = links.mergeWarning { warnings.append((.mergedURLs, warning)) }
    if let skips = links.skipReport {
      evidence = evidence ?? LinkEvidence()
      evidence?.skipped = skips.isEmpty ? nil : skips.json
    }
    guard let report = links.report else { return }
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
    if isBreadthFirst { additions.makeBreadthFirst() }
  }
}
