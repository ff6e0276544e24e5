internal import Crawl
internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net

/// Runs a task's other steps on its baseline too. That shows whether the parts that the job reads have changed, and
/// which links have disappeared: a deleted page is usually unlinked, so only its former links lead to its 404.
///
/// It reads the baseline on the thread that compares it, so each loop has at most one in memory.
struct ChangeStep: PageStep {
  /// With all of the body that the cache keeps, even if the steps read none.
  let received: CacheEntry.Version
  let steps: [any PageStep]
  let sink: BufferSink

  func apply(to page: Page, _ output: inout PageOutput) throws {
    try page.leaveLoop()
    guard let baseline = try page.baseline?.version() else { return }
    let whole = HTTPClientResponse(baseline.response, to: page.request, body: Array(baseline.body))
    var read = whole
    read.keepBody(for: sink.use(of: whole.head), limit: page.request.maxBodyBytes)
    let before = page.other(read)
    let earlier = self.output(of: before)
    if let earlier {
      try addProbes(from: earlier, like: page, to: &output)
      try warnOfNofollow(since: earlier, like: page, &output)
    }
    output.baselineMarkdown = earlier?.markdown.flatMap { $0 == output.markdown ? nil : MarkdownFile.content(of: $0) }
    guard received.response.kind == .content, baseline.response.kind == .content, !received.body.isEmpty else { return }
    if Self.hasValues(output, of: page), !read.body.isEmpty {
      output.hasSameContent = earlier.map { $0.fields?.bytes == output.fields?.bytes && $0.markdown == output.markdown }
      if output.hasSameContent == true, output.fields == nil, output.isConverted {
        try Self.checkScripts(of: page, since: before, &output)
      }
      return
    }
    guard whole.head.isHTML, page.response.head.isHTML else { return }
    let latest = Self.page(
      page, whole: HTTPClientResponse(received.response, to: page.request, body: Array(received.body)))
    let former = Self.page(before, whole: whole)
    output.hasSameContent =
      try latest.document(for: nil).textForChangeDetection == former.document(for: nil).textForChangeDetection
    if output.hasSameContent == true { try Self.checkScripts(of: latest, since: former, &output) }
  }

  /// The data of a page that scripts build is not in its text. It may as well hold a token, so it only warns.
  private static func checkScripts(of page: Page, since former: Page, _ output: inout PageOutput) throws {
    guard try ScriptShell.matches(page.text() ?? [], links: page.links()),
      try page.document(for: nil).jsonScripts != former.document(for: nil).jsonScripts
    else { return }
    let cause = "\(URLTarget.forPeople(page.response.url)) has the same text, but the JSON in its scripts has changed"
    let fix = "to watch a value there, name it as in --extract 'price=script::json(/props/price)'"
    // It takes priority over a crawl's general warning with this code.
    output.warnings.insert((.scriptPage, "\(cause); \(fix)"), at: 0)
  }

  /// Nil if the steps reject the page.
  private func output(of page: Page) -> PageOutput? {
    var output = PageOutput()
    do { for step in steps { try step.apply(to: page, &output) } } catch { return nil }
    return output
  }

  /// Selectors find nothing in a file that is not markup, whatever has changed in it.
  private static func hasValues(_ output: PageOutput, of page: Page) -> Bool {
    guard output.markdown == nil else { return true }
    guard output.fields != nil, !page.response.body.isEmpty else { return false }
    let head = page.response.head
    return head.isHTML || head.mediaType?.hasSuffix("xml") == true
      || FileKind(Array(page.response.body.prefix(StoreLimits.sniffedBytes))) == .html
  }

  /// - Parameter whole: the page's response, with the body that its steps may not have needed.
  private static func page(_ page: Page, whole: HTTPClientResponse) -> Page {
    page.response.body.count == whole.body.count ? page : page.other(whole)
  }

  /// The baseline's links have passed the crawl's filters like any others. Of those that the page no longer has, only
  /// the ones that an earlier job found to exist are probed.
  private func addProbes(from earlier: PageOutput, like page: Page, to output: inout PageOutput) throws {
    guard !earlier.children.isEmpty else { return }
    let linked = Set(output.children.compactMap(\.once) + output.skipped.map(\.key))
    var bytesLeft = TaskAdditions.maxBytes - output.children.reduce(0) { $0 + $1.json.bytes.count }
    for child in earlier.children where child.once.map(linked.contains) == false {
      guard let probe = Probe.task(for: child), probe.json.bytes.count <= bytesLeft, try hasExisted(child, like: page)
      else { continue }
      bytesLeft -= probe.json.bytes.count
      output.probes.append(probe)
      output.isBreadthFirst = output.isBreadthFirst || earlier.isBreadthFirst
    }
  }

  /// A wiki keeps the link to a deleted page, and marks it `nofollow`, which the crawl obeys.
  private func warnOfNofollow(since earlier: PageOutput, like page: Page, _ output: inout PageOutput) throws {
    guard !output.isNofollow else { return }
    let marked = Set(output.skipped.filter { $0.reason == SkipReason.nofollow.rawValue }.map(\.key))
      .subtracting(output.children.compactMap(\.once))
    let child = try earlier.children.first {
      try $0.once.map(marked.contains) == true && hasExisted($0, like: page)
    }
    guard let url = child?.json["args"]?["url"]?.string else { return }
    let cause = "the link to \(URLTarget.forPeople(url)) has become nofollow, as a wiki marks a deleted page"
    output.warnings.append((.nofollowLink, "\(cause), and was not followed; for your own site, use --ignore-robots"))
  }

  private func hasExisted(_ child: ChildTask, like page: Page) throws -> Bool {
    guard let url = child.json["args"]?["url"], let target = try? URLRules.client.target(Argument(url)) else {
      return false
    }
    var request = page.request
    request.target = target
    return try page.baseline?.hasExisted(request, masks: page.masks) == true
  }
}
