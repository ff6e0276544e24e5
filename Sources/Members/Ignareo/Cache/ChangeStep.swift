internal import Crawl
internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net

/// A page processing step that detects changes. It runs the task's other steps on the baseline (the response that was
/// cached before the current job began), and compares the two outputs.
///
/// This shows whether the parts that the job reads have changed, and which links have disappeared. For such links it
/// adds probes: tasks that check whether the target still exists. A deleted page is usually unlinked too, so only its
/// former links lead to its 404.
///
/// The baseline is read on the thread that compares it, so each event loop has at most one baseline in memory.
struct ChangeStep: PageStep {
  /// The new response, with as much of the body as the cache keeps, even if the steps read no body.
  let received: CacheEntry.Version
  /// The task's other steps, which are run again on the baseline.
  let steps: [any PageStep]
  /// Decides how much of a body the steps get, so that the baseline is truncated like a new response.
  let sink: BufferSink

  func apply(to page: Page, _ output: inout PageOutput) throws {
    // Restarts the processing on a background thread if it is on the event loop, because reading the baseline blocks.
    try page.leaveLoop()
    guard let baseline = try page.baseline?.version() else { return }
    let fullBaseline = HTTPClientResponse(baseline.response, to: page.request, body: Array(baseline.body))
    var truncatedBaseline = fullBaseline
    truncatedBaseline.truncateBody(for: sink.use(of: fullBaseline.head), limit: page.request.maxBodyBytes)
    let baselinePage = page.other(truncatedBaseline)
    let baselineOutput = self.output(of: baselinePage)
    if let baselineOutput {
      try addProbes(from: baselineOutput, like: page, to: &output)
      try warnOfNofollow(since: baselineOutput, like: page, &output)
    }
    // Keeps the baseline's Markdown only if it differs from the new Markdown.
    output.baselineMarkdown = baselineOutput?.markdown.flatMap {
      $0 == output.markdown ? nil : MarkdownFile.content(of: $0)
    }
    guard received.response.kind == .content, baseline.response.kind == .content, !received.body.isEmpty else { return }
    // Compares the extracted fields and Markdown if there are any, and otherwise the pages' text.
    if Self.hasValues(output, of: page), !truncatedBaseline.body.isEmpty {
      output.hasSameContent = baselineOutput.map {
        $0.fields?.bytes == output.fields?.bytes && $0.markdown == output.markdown
      }
      if output.hasSameContent == true, output.fields == nil, output.isConverted {
        try Self.checkScripts(of: page, since: baselinePage, &output)
      }
      return
    }
    guard fullBaseline.head.isHTML, page.response.head.isHTML else { return }
    let fullPage = Self.page(
      page, whole: HTTPClientResponse(received.response, to: page.request, body: Array(received.body)))
    let fullBaselinePage = Self.page(baselinePage, whole: fullBaseline)
    output.hasSameContent =
      try fullPage.document(for: nil).textForChangeDetection
      == fullBaselinePage.document(for: nil).textForChangeDetection
    if output.hasSameContent == true { try Self.checkScripts(of: fullPage, since: fullBaselinePage, &output) }
  }

  /// Warns if a page that JavaScript renders has the same text but different JSON in its scripts, where such a page
  /// keeps its data. This is only a warning, because the difference may be just a per-request token.
  private static func checkScripts(of page: Page, since baselinePage: Page, _ output: inout PageOutput) throws {
    guard try ScriptShell.matches(page.text() ?? [], links: page.links()),
      try page.document(for: nil).jsonScripts != baselinePage.document(for: nil).jsonScripts
    else { return }
    let cause = "\(URLTarget.forDisplay(page.response.url)) has the same text, but the JSON in its scripts has changed"
    let fix = "to watch a value there, name it as in --extract 'price=script::json(/props/price)'"
    // Inserted first, to take priority over a crawl's general warning with the same code.
    output.warnings.insert((.scriptPage, "\(cause); \(fix)"), at: 0)
  }

  /// Runs the steps on `page`. Returns nil if they reject the page.
  private func output(of page: Page) -> PageOutput? {
    var output = PageOutput()
    do { for step in steps { try step.apply(to: page, &output) } } catch { return nil }
    return output
  }

  /// Whether the output has extracted values that can be compared. Selector results do not count for a file that is not
  /// markup, because selectors find nothing there regardless of what changed.
  private static func hasValues(_ output: PageOutput, of page: Page) -> Bool {
    guard output.markdown == nil else { return true }
    guard output.fields != nil, !page.response.body.isEmpty else { return false }
    let head = page.response.head
    return head.isHTML || head.mediaType?.hasSuffix("xml") == true
      || FileKind(Array(page.response.body.prefix(StoreLimits.sniffedBytes))) == .html
  }

  /// Returns the page with its full body.
  ///
  /// - Parameter whole: the page's response, including the part of the body that its steps did not need.
  private static func page(_ page: Page, whole: HTTPClientResponse) -> Page {
    page.response.body.count == whole.body.count ? page : page.other(whole)
  }

  /// Adds a probe for each link that the baseline had and the page no longer has, if an earlier job found that its
  /// target existed. The baseline's links have already passed the crawl's filters.
  private func addProbes(from baselineOutput: PageOutput, like page: Page, to output: inout PageOutput) throws {
    guard !baselineOutput.children.isEmpty else { return }
    // `once` is a child's deduplication key, which identifies its URL.
    let linked = Set(output.children.compactMap(\.once) + output.skipped.map(\.key))
    var bytesLeft = TaskAdditions.maxBytes - output.children.reduce(0) { $0 + $1.json.bytes.count }
    // Considers the baseline's links that the page no longer has. A child without a key is skipped.
    for child in baselineOutput.children where child.once.map(linked.contains) == false {
      guard let probe = Probe.task(for: child), probe.json.bytes.count <= bytesLeft, try hasExisted(child, like: page)
      else { continue }
      bytesLeft -= probe.json.bytes.count
      output.probes.append(probe)
      output.isBreadthFirst = output.isBreadthFirst || baselineOutput.isBreadthFirst
    }
  }

  /// Warns if a link to a page that existed has become `nofollow`. A wiki marks links to deleted pages that way, and
  /// the crawl obeys the marker, so it would miss the deletion.
  private func warnOfNofollow(since baselineOutput: PageOutput, like page: Page, _ output: inout PageOutput) throws {
    guard !output.isNofollow else { return }
    let nofollowKeys = Set(output.skipped.filter { $0.reason == SkipReason.nofollow.rawValue }.map(\.key))
      .subtracting(output.children.compactMap(\.once))
    let child = try baselineOutput.children.first {
      try $0.once.map(nofollowKeys.contains) == true && hasExisted($0, like: page)
    }
    guard let url = child?.json["args"]?["url"]?.string else { return }
    let cause = "the link to \(URLTarget.forDisplay(url)) has become nofollow, as a wiki marks a deleted page"
    output.warnings.append((.nofollowLink, "\(cause), and was not followed; for your own site, use --ignore-robots"))
  }

  /// Whether the cache shows that the URL of `child` existed before this job.
  private func hasExisted(_ child: ChildTask, like page: Page) throws -> Bool {
    guard let url = child.json["args"]?["url"], let target = try? URLRules.client.target(Argument(url)) else {
      return false
    }
    var request = page.request
    request.target = target
    return try page.baseline?.hasExisted(request, masks: page.masks) == true
  }
}
