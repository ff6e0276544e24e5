package import HTTP
package import JSON
import Messages
package import Pattern

/// Finds dead links by matching the links of a crawl's pages with the results for their URLs.
///
/// A node sees one page, and the batch requests each URL once, so only all results together show every page that has a
/// dead link. This type stores no links, so the caller passes each page again after the last result.
package struct LinkJudge {
  package struct Finding: Equatable, Sendable {
    /// Absolute, unless it is not a valid URL.
    package let link: String
    package let problem: LinkProblem

    /// Encodes control characters, with which a page could write to the terminal of the report's reader.
    fileprivate init(link: String, problem: LinkProblem) {
      self.link = PercentEncoding.encodingControls(in: link)
      var problem = problem
      problem.reason = PercentEncoding.encodingControls(in: problem.reason)
      self.problem = problem
    }
  }

  /// Each task follows at most `CrawlLimits.redirects` redirects, but the chains of several tasks may connect.
  private static let maxRedirectChain = 20

  /// Whether the crawl has ended. Until then, a link without a result has no finding.
  package var isComplete = false
  private let exclude: [Pattern]
  private let excludedFragments: [Pattern]
  private let checksOtherSites: Bool
  private let preview: SitePreview?
  private var targets = LinkTargets()

  /// Takes the command's current filters, which may have changed since a resumed crawl read its first pages.
  package init(
    exclude: [Pattern], excludedFragments: [Pattern] = [], checksOtherSites: Bool, preview: SitePreview? = nil
  ) {
    self.exclude = exclude
    self.excludedFragments = excludedFragments
    self.preview = preview
    self.checksOtherSites = checksOtherSites
  }

  package mutating func add(_ result: JSONValue, _ evidence: LinkEvidence) { targets.add(result, evidence) }

  /// Returns one finding for each distinct link of the page that is dead or could not be checked.
  package func findings(in page: LinkEvidence) -> [Finding] {
    let base = page.base.flatMap { ParsedURL($0)?.withoutCredentials }
    let skipReasons = page.skipReasons
    var reported: Set<OnceKey> = []
    var findings: [Finding] = []
    // Bounds the total size of the resolved URLs, because a long base URL would multiply the page's size.
    var bytesLeft = 2 * CrawlLimits.childBytes
    func omitting(from link: String) -> [Finding] {
      findings + [Finding(link: link, problem: .unchecked("its page has too many links from this one on"))]
    }
    for link in page.links {
      guard bytesLeft > 0 else { return omitting(from: link.href) }
      let resolved = ResolvedLink(link.href, base: base, preview: preview)
      bytesLeft -= resolved?.target.bytes.count ?? CrawlLimits.urlBytes
      guard let problem = resolved.map({ problem(of: link, $0, skipReasons) }) ?? problem(ofInvalid: link.href),
        case let absolute = resolved?.url.withoutCredentials.text ?? link.href,
        reported.insert(OnceKey(absolute.utf8)).inserted
      else { continue }
      findings.append(Finding(link: absolute, problem: problem))
    }
    return page.firstOmittedLink.map(omitting) ?? findings
  }

  /// Returns the page's first link for which `SitePreview.isMisspelled` holds, unless it is excluded.
  package func misspelledLink(in page: LinkEvidence) -> ParsedURL? {
    guard let preview, preview.publicURL != nil else { return nil }
    return page.links.lazy.filter { $0.href.contains("//") }
      .compactMap { ResolvedLink($0.href, base: preview.start.url, preview: preview)?.url.withoutCredentials }
      .first { preview.isMisspelled($0) && !isExcluded(CrawlURL($0)) }
  }

  /// Whether a task has reported on the URL, or on one that counts as the same page.
  func hasResult(for url: CrawlURL) -> Bool { targets[LinkTargets.Address(url)] != nil }

  /// Whether a task has read a page at the URL, as it does only at the crawl's own origins.
  func hasRead(_ url: CrawlURL) -> Bool {
    if case .page = targets[LinkTargets.Address(url)]?.outcome { true } else { false }
  }

  /// Judges a link that could not be parsed. Returns nil if it has a scheme other than HTTP, or is excluded.
  private func problem(ofInvalid text: String) -> LinkProblem? {
    let bytes = Array(text.utf8)
    let scheme = bytes.prefix { $0.isLetter || $0.isDigit || "+-.".utf8.contains($0) }
    guard bytes.dropFirst(scheme.count).first != .colon || ["http", "https"].contains(scheme.lowercased) else {
      return nil
    }
    guard !Self.matches(exclude, bytes) else { return nil }
    // `ParsedURL` refuses the host names that need Unicode normalization.
    return bytes.allSatisfy { $0 < 0x80 } ? .dead("not a valid URL") : .unchecked("the URL could not be parsed")
  }

  private static func matches(_ patterns: [Pattern], _ text: [UInt8]) -> Bool {
    var steps = CrawlLimits.stepsPerURL
    return patterns.contains { (try? $0.firstMatch(in: text.span, groups: 0, stepsLeft: &steps)) != nil }
  }

  private func problem(of link: LinkEvidence.Link, _ resolved: ResolvedLink, _ skipReasons: [OnceKey: SkipReason])
    -> LinkProblem?
  {
    guard let url = CrawlURL(resolved.target) else { return nil }
    // Such a link has often just lost the site's path, so omitting it like other sites' links would hide a mistake.
    if resolved.leavesDirectory, !checksOtherSites, !isExcluded(url) {
      return .unchecked("it leads out of the path of --public-url; without --internal-only, it is requested there")
    }
    var chain: [LinkTargets.Redirect] = []
    let problem = follow(
      link, to: url, fragment: resolved.target.fragment, skippedFor: skipReasons[url.exactKey], &chain)
    guard var problem, let last = chain.last else { return problem }
    problem.reason = "redirects to \(last.location ?? "another URL"): \(problem.reason)"
    return problem
  }

  /// Matches the fragment as the page wrote it, as the report shows it, and decoded.
  private func isExcluded(fragment: String, of link: LinkEvidence.Link) -> Bool {
    let written = link.href.utf8.drop { $0 != UInt8(ascii: "#") }.dropFirst()
    return [Array(written), Array(fragment.utf8), PercentEncoding.decoded(fragment.utf8, plusIsSpace: false)].contains {
      Self.matches(excludedFragments, $0)
    }
  }

  /// Follows the recorded redirects from `url`, and returns the problem at their end, or nil if there is none to
  /// report.
  ///
  /// - Parameters:
  ///   - firstReason: why the linking page's task has skipped `url`, if it has.
  ///   - chain: receives the redirects that lead to the problem.
  private func follow(
    _ link: LinkEvidence.Link, to url: CrawlURL, fragment: String?, skippedFor firstReason: SkipReason?,
    _ chain: inout [LinkTargets.Redirect]
  ) -> LinkProblem? {
    var visited: [OnceKey] = []
    while chain.count <= Self.maxRedirectChain {
      let address = chain.last?.target ?? LinkTargets.Address(url)
      let skipReason = chain.isEmpty ? firstReason : chain.last?.skipReason
      if skipReason == .excluded, isExcluded(chain.isEmpty ? url : chain.last?.location.flatMap { CrawlURL($0) }) {
        return nil
      }
      // The lookup may return the outcome of another URL that counts as the same page. That must not look like a loop,
      // as it would if `/a?utm_source=x` redirects to `/a`. Such an outcome is therefore ignored if it was already
      // visited.
      guard let (key, outcome) = targets[address], key == address.exact || !visited.contains(key) else {
        if skipReason == .redirects { break }
        return problem(ofLinkSkippedFor: skipReason)
      }
      guard !visited.contains(key) else { return endlessRedirectProblem(chain, "a redirect loop") }
      visited.append(key)
      switch outcome {
      case .fine: return nil
      case .skipped(let reason): return LinkProblem(skippedFor: reason)
      case .problem(let index): return targets.problems[Int(index)]
      case .redirect(let index): chain.append(targets.redirects[Int(index)])
      // A browser does not ask for HTML when it loads an image or a video.
      case .onlyAsPage(let index):
        return link.roles.isDisjoint(with: [.subresource, .media]) ? nil : targets.problems[Int(index)]
      case .page(_, isHTML: true) where link.roles.contains(.subresource):
        return .unchecked("the response is an HTML page, and not an image, script or style sheet")
      case .page(let page, _):
        guard let fragment, !chain.contains(where: \.replacesFragment),
          var missing = targets.anchors.problem(of: fragment, in: page), !isExcluded(fragment: fragment, of: link)
        else { return nil }
        missing.isMissingAnchor = true
        return missing
      }
    }
    return endlessRedirectProblem(chain, "too many redirects")
  }

  private func problem(ofLinkSkippedFor reason: SkipReason?) -> LinkProblem? {
    switch reason {
    case nil: isComplete ? .unchecked("a limit such as --max-pages kept the crawl from it") : nil
    case .scope where !checksOtherSites: nil
    case .excluded, .scope: .unchecked("an earlier run's filters omitted it; --fresh checks it")
    case let reason?: LinkProblem(skippedFor: reason)
    }
  }

  /// Whether a URL that a node has excluded is still excluded. True if that cannot be decided, as for escapes that only
  /// the charset of the linking page decodes.
  func isExcluded(_ url: CrawlURL?) -> Bool {
    guard let url, !url.isCloudflarePath else { return true }
    var steps = CrawlLimits.stepsPerURL
    return url.matches(exclude, decoder: nil, steps: &steps) != false
      || !exclude.isEmpty
        && String(validating: PercentEncoding.decoded(url.bytes, plusIsSpace: false), as: UTF8.self) == nil
  }

  /// Returns the problem for a chain of redirects that never reaches a page.
  private func endlessRedirectProblem(_ chain: [LinkTargets.Redirect], _ cause: String) -> LinkProblem {
    chain.contains(where: \.setsCookie) ? .unchecked("\(cause), which a browser's cookies may end") : .dead(cause)
  }
}
