internal import Crawl
internal import Fetch
internal import HTML
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// A page-processing step that turns a crawled page's links, or its redirect, into new tasks. In a search for dead
/// links, it also records the page's links and element IDs as `evidence`, which is evaluated later.
struct LinkStep: PageStep {
  /// The most links per selector that are examined to decide whether the selector leads to another page.
  private static let maxExaminedLinks = 1_000

  let position: CrawlPosition
  /// The CSS selectors of the links to follow. If nil, all links are followed.
  let selectors: LinkSelectors?

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    let location = try position.followRedirect(page, &output)
    let hasLinks =
      !response.body.isEmpty && response.head.isPage && position.followsLinks && !position.isDuplicateFile(response)
    let selected = hasLinks ? try selectedLinks(of: page) : nil
    let references = position.checksAnchors && response.head.isPage ? try page.references() : nil
    if hasLinks, !position.crawl.ignoresLinks(of: position.step) {
      try followLinks(of: page, only: selected?.flatMap(\.self), checking: references, &output)
    }
    if location == nil { position.addSitemaps(after: page, to: &output) }
    // A choice is a language or currency cookie that the link to this page set.
    if response.head.isPage, let missing = position.cookies?.missingChoice {
      let cause = "\(URLTarget.forDisplay(response.url)) was read without the cookie \(missing.header)"
      let reason = "although only the link that sets it leads there, because other links set other values"
      let fix = "if the page depends on that choice, start the crawl at one of these links"
      output.warnings.append((.missingCookies, "\(cause), \(reason); \(fix)"))
    }
    let isTruncated = !response.body.isEmpty && response.bodyBytes > response.body.count
    if let references { try recordIDs(references, of: page, &output) }
    if isTruncated, position.followsLinks {
      let part = "the first \(response.body.count) bytes of \(URLTarget.forDisplay(response.url))"
      output.warnings.append((.truncated, "only \(part) were searched for links and fields; raise max_body_bytes"))
    }
    let matches = try selected.map { try selectorsLeadElsewhere($0, from: page) }
    output.trailingFields = .object {
      if let type = response.head.mediaType {
        $0.member("content_type", type)
      } else {
        $0.member("content_type", .null)
      }
      $0.member("location", location.map(JSONValue.string) ?? .null)
      if isTruncated { $0.member("truncated", true) }
      if let matches { $0.array(LinkSelectors.field) { for isMatch in matches { $0.bool(isMatch) } } }
    }
  }

  /// Returns the links that each selector matches, or nil if there are no selectors.
  private func selectedLinks(of page: Page) throws -> [[PageLinks.Link]]? {
    guard let selectors else { return nil }
    let document = try page.document(for: nil)
    return try page.select(steps: FetchLimits.selectorSteps) { work throws(SelectionTooLarge) in
      try selectors.links(in: document, work: work)
    }
  }

  /// Returns, for each selector, whether it matched a link to another page. Pagination controls that need scripts have
  /// links such as `#` or `javascript:next()`, which do not count.
  private func selectorsLeadElsewhere(_ selected: [[PageLinks.Link]], from page: Page) throws -> [Bool] {
    let base = BaseURL(page: page.response.url, baseHref: try page.links().base)
    return selected.map { links in
      links.prefix(Self.maxExaminedLinks).contains {
        CrawlURL(base.resolve($0.href)).map { $0 != position.url } == true
      }
    }
  }

  /// Adds the page's links as child tasks.
  ///
  /// - Parameters:
  ///   - selected: the only links to follow, or nil to follow all.
  ///   - references: the links and assets to check in a search for dead links, or nil in any other crawl.
  private func followLinks(
    of page: Page, only selected: [PageLinks.Link]?, checking references: PageReferences?, _ output: inout PageOutput
  ) throws {
    var filter = position.filter(for: page, steps: page.budget(of: CrawlLimits.stepsPerPage))
    var references = references
    var links = try references?.links ?? page.links()
    let isNofollow =
      links.isNofollow
      || page.response.headers.values("x-robots-tag").contains {
        RobotsTag.isNofollow($0, agents: page.request.robotsAgents)
      }
    let charset = try queryCharset(of: page, (selected ?? links.links).lazy.map(\.href), references)
    if let charset {
      links.links = charset.encodingQueries(of: links.links)
      references?.links = links
      if let assets = references?.assets { references?.assets = assets.map(charset.encoder) }
    }
    let selection = selected.map {
      LinkSelection(links: charset?.encodingQueries(of: $0) ?? $0, itemsHash: output.itemsHash)
    }
    // Whether the batch is known to have a task with this deduplication key already.
    let isDuplicate = { position.receivedKeys?.contains($0) == true }
    filter.follow(links, only: selection, isNofollow: isNofollow, decoder: charset?.decoder, isTaken: isDuplicate)
    if let references {
      filter.check(
        references, isSelective: selection != nil, isNofollow: isNofollow, decoder: charset?.decoder,
        isTaken: isDuplicate)
    }
    // If the filter used up its work budget for the event loop, the processing restarts on a background thread.
    if filter.isOutOfSteps { try page.leaveLoop() }
    output.add(filter.children)
    output.isNofollow = isNofollow
    // A depth limit requires that each page is first reached through its shortest chain of links.
    if position.crawl.options.depth != nil { output.isBreadthFirst = true }
    if let references { output.evidence?.setLinks(of: references, base: filter.base(of: links)) }
    // Warns about a page whose content only its scripts render, as in a single-page application.
    guard links.hasScript, ScriptShell.matches(try page.text() ?? [], links: links) else { return }
    let url = URLTarget.forDisplay(page.response.url)
    let cause = "\(url) seems to be built by scripts, which do not run, so its text and links may be missing"
    let advice = "try --sitemap, the API that it calls, or Playwright in a Python task (manual: guides/browser.md)"
    output.warnings.append((.scriptPage, "\(cause); \(advice)"))
  }

  /// Records the page's element IDs, against which a link check validates `#fragment` links. If the list may be
  /// incomplete, `incompleteness` records the reason.
  private func recordIDs(_ references: PageReferences, of page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    // A body without a content type may be any kind of file, in which a URL fragment need not refer to an element ID.
    let beginsWithHTML = FileKind(Array(response.body.prefix(StoreLimits.sniffedBytes))) == .html
    guard response.head.isHTML || beginsWithHTML, response.status == 200 else { return }
    var evidence = output.evidence ?? LinkEvidence()
    evidence.isHTML = response.head.isHTML && beginsWithHTML
    if response.bodyBytes > response.body.count {
      evidence.incompleteness = .truncated
    } else if ScriptShell.matches(try page.text() ?? [], links: references.links) {
      evidence.incompleteness = .scripts
    } else if references.hasMetaRedirect || response.headers.contains("refresh") {
      evidence.incompleteness = .forwarding
    }
    evidence.setIDs(references.ids)
    output.evidence = evidence
  }

  /// Returns the charset in which the page's links encode their queries, or nil if the charset affects none of the
  /// links.
  private func queryCharset(of page: Page, _ followed: some Sequence<String>, _ checked: PageReferences?) throws
    -> QueryCharset?
  {
    let options = position.crawl.options
    let hasPatterns = !options.exclude.isEmpty || !options.include.isEmpty
    // The charset affects a link that has a query, and a percent-encoded link that must be matched against patterns.
    func matters(to href: String) -> Bool {
      QueryCharset.matters(to: href) || hasPatterns && href.utf8.contains(UInt8(ascii: "%"))
    }
    let isNeeded =
      checked.map { $0.assets.contains(where: matters) || $0.links.links.contains { matters(to: $0.href) } } == true
    return isNeeded || followed.contains(where: matters) ? try QueryCharset(of: page) : nil
  }
}
