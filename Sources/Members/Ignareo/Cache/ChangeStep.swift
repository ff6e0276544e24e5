internal import Clockwork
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
  let cache: ResponseCache
  let key: CacheKey
  let since: Timestamp
  /// With all of the body that the cache keeps, even if the steps read none.
  let received: CacheEntry.Version
  let steps: [any PageStep]
  let sink: BufferSink

  func apply(to page: Page, _ output: inout PageOutput) throws {
    try page.leaveLoop()
    guard let baseline = try cache.entry(for: key)?.baseline(forJobSince: since) else { return }
    let whole = HTTPClientResponse(baseline.response, to: page.request, body: Array(baseline.body))
    var read = whole
    read.keepBody(for: sink.use(of: whole.head), limit: page.request.maxBodyBytes)
    let before = page.other(read)
    let earlier = self.output(of: before)
    if let earlier { try addProbes(from: earlier, like: page, to: &output) }
    guard received.response.kind == .content, baseline.response.kind == .content, !received.body.isEmpty else { return }
    if Self.hasValues(output, of: page), !read.body.isEmpty {
      output.hasSameContent = earlier.map { $0.fields?.bytes == output.fields?.bytes && $0.markdown == output.markdown }
      return
    }
    guard whole.head.isHTML, page.response.head.isHTML else { return }
    let latest = HTTPClientResponse(received.response, to: page.request, body: Array(received.body))
    let text = try Self.text(of: page, whole: latest)
    output.hasSameContent = try text == Self.text(of: before, whole: whole)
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
  private static func text(of page: Page, whole: HTTPClientResponse) throws -> [UInt8] {
    try (page.response.body.count == whole.body.count ? page : page.other(whole)).document(for: nil).textOutsideFooters
  }

  /// The baseline's links have passed the crawl's filters like any others. Of those that the page no longer has, only
  /// the ones that an earlier job found to exist are probed.
  private func addProbes(from earlier: PageOutput, like page: Page, to output: inout PageOutput) throws {
    guard !earlier.children.isEmpty else { return }
    let linked = Set(output.children.compactMap(\.once) + output.skipped.map(\.key))
    var bytesLeft = TaskAdditions.byteLimit - output.children.reduce(0) { $0 + $1.json.bytes.count }
    for child in earlier.children where child.once.map(linked.contains) == false {
      guard let probe = Probe.task(for: child), probe.json.bytes.count <= bytesLeft, try hasExisted(child, like: page)
      else { continue }
      bytesLeft -= probe.json.bytes.count
      output.probes.append(probe)
      output.isBreadthFirst = output.isBreadthFirst || earlier.isBreadthFirst
    }
  }

  private func hasExisted(_ child: ChildTask, like page: Page) throws -> Bool {
    guard let url = child.json["args"]?["url"], let target = try? URLRules.client.target(Argument(url)) else {
      return false
    }
    var request = page.request
    request.target = target
    let key = CacheKey(request, isStatusOnly: false, masks: page.masks)
    return try cache.entry(for: key)?.baseline(forJobSince: since)?.response.exists == true
  }
}
