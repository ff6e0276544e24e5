internal import Crawl
internal import Fetch
internal import HTML
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// Turns a crawled page's links, or its redirect, into tasks.
struct LinkStep: PageStep {
  private static let probedLinks = 1_000

  let position: CrawlPosition
  /// Nil follows all links.
  let selectors: LinkSelectors?

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    let location = try position.followRedirect(page, &output)
    let hasLinks = !response.body.isEmpty && response.head.isPage
    let selected = hasLinks ? try selectedLinks(of: page) : nil
    if hasLinks { try followLinks(of: page, only: selected?.flatMap(\.self), &output) }
    if position.checksAnchors, response.status == 200, response.head.isHTML, response.bodyBytes == 0 {
      output.evidence = LinkEvidence()
      output.evidence?.setIDs([])
    }
    let isTruncated = !response.body.isEmpty && response.bodyBytes > response.body.count
    if isTruncated {
      let part = "the first \(response.body.count) bytes of \(URLTarget.forPeople(response.url))"
      output.warnings.append((.truncated, "only \(part) were searched for links and fields; raise max_body_bytes"))
    }
    let matches = try selected.map { try leadElsewhere($0, from: page) }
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

  private func selectedLinks(of page: Page) throws -> [[PageLinks.Link]]? {
    guard let selectors else { return nil }
    let document = try page.document(for: nil)
    return try page.select(steps: FetchLimits.selectorSteps) { work throws(SelectionTooLarge) in
      try selectors.links(in: document, work: work)
    }
  }

  /// A pager that needs scripts has links such as `#` or `javascript:next()`, which do not count.
  private func leadElsewhere(_ selected: [[PageLinks.Link]], from page: Page) throws -> [Bool] {
    let base = BaseURL(page: page.response.url, declared: try page.links().base)
    return selected.map { links in
      links.prefix(Self.probedLinks).contains { CrawlURL(base.resolve($0.href)).map { $0 != position.url } == true }
    }
  }

  private func followLinks(of page: Page, only selected: [PageLinks.Link]?, _ output: inout PageOutput) throws {
    var filter = position.filter(for: page, steps: page.budget(of: CrawlLimits.stepsPerPage))
    var references = position.crawl.options.checksLinks ? try page.references() : nil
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
    let isTaken = { position.takenKeys?.contains($0) == true }
    filter.follow(links, only: selection, isNofollow: isNofollow, decoder: charset?.decoder, isTaken: isTaken)
    if let references {
      filter.check(
        references, isSelective: selection != nil, isNofollow: isNofollow, decoder: charset?.decoder, isTaken: isTaken)
    }
    if filter.isOutOfSteps { try page.leaveLoop() }
    output.add(filter.children)
    output.isBreadthFirst = position.crawl.options.depth != nil
    let isShell = try links.hasScript && ScriptShell.matches(page.text() ?? [], links: links)
    if let references { record(references, of: page, isShell: isShell, &output) }
    guard isShell else { return }
    let url = URLTarget.forPeople(page.response.url)
    let advice = "which do not run, so its text and links may be missing; try --sitemap, or the API that it calls"
    output.warnings.append((.scriptPage, "\(url) seems to be built by scripts, \(advice)"))
  }

  private func record(_ found: PageReferences, of page: Page, isShell: Bool, _ output: inout PageOutput) {
    let response = page.response
    let base = BaseURL(page: position.url.text, declared: found.links.base)
    if output.evidence?.setLinks(found.links.links.map(\.href) + found.assets, base: base.text) == false {
      let url = URLTarget.forPeople(response.url)
      output.warnings.append((.truncated, "\(url) has too many links, so the report lacks the last of them"))
    }
    // A body without a type may be any file, whose fragments need not name ids.
    guard response.head.isHTML || FileKind(Array(response.body.prefix(StoreLimits.sniffedBytes))) == .html else {
      return
    }
    let isTruncated = response.bodyBytes > response.body.count
    output.evidence?.doubt = isTruncated ? .truncated : isShell ? .scripts : found.isForwarding ? .forwarding : nil
    output.evidence?.setIDs(found.ids)
  }

  /// Nil if it makes no difference.
  private func queryCharset(of page: Page, _ followed: some Sequence<String>, _ checked: PageReferences?) throws
    -> QueryCharset?
  {
    let options = position.crawl.options
    let hasPatterns = !options.exclude.isEmpty || !options.include.isEmpty
    func matters(to href: String) -> Bool {
      QueryCharset.matters(to: href) || hasPatterns && href.utf8.contains(UInt8(ascii: "%"))
    }
    let isNeeded =
      checked.map { $0.assets.contains(where: matters) || $0.links.links.contains { matters(to: $0.href) } } == true
    return isNeeded || followed.contains(where: matters) ? try QueryCharset(of: page) : nil
  }
}
