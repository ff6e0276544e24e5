import HTTP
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
  }

  /// Each task follows at most `CrawlLimits.redirects` redirects, but the chains of several tasks may connect.
  private static let maxRedirectChain = 20

  /// Whether the crawl has ended. Until then, a link without a result has no finding.
  package var isComplete = false
  private let exclude: [Pattern]
  private let checksOtherSites: Bool
  private var targets = LinkTargets()

  /// Takes the command's current filters, which may have changed since a resumed crawl read its first pages.
  package init(exclude: [Pattern], checksOtherSites: Bool) {
    self.exclude = exclude
    self.checksOtherSites = checksOtherSites
  }

  package mutating func add(_ result: JSONValue, _ evidence: LinkEvidence) { targets.add(result, evidence) }

  /// Returns one finding for each distinct link of the page that is dead or could not be checked.
  package func findings(in page: LinkEvidence) -> [Finding] {
    let base = BaseURL(page: page.base ?? "", baseHref: nil)
    let skipReasons = page.skipReasons
    var reported: Set<OnceKey> = []
    var findings: [Finding] = []
    // Bounds the total size of the resolved URLs, because a long base URL would multiply the page's size.
    var bytesLeft = 2 * CrawlLimits.childBytes
    func omitting(from link: String) -> [Finding] {
      findings + [Finding(link: link, problem: .unchecked("its page has too many links from this one on"))]
    }
    for text in page.links {
      guard bytesLeft > 0 else { return omitting(from: text) }
      let link = base.url(of: text)?.withoutCredentials
      bytesLeft -= link?.bytes.count ?? CrawlLimits.urlBytes
      guard let problem = link.map({ problem(of: $0, skipReasons) }) ?? problem(ofInvalid: text),
        case let absolute = link?.text ?? text, reported.insert(OnceKey(absolute.utf8)).inserted
      else { continue }
      findings.append(Finding(link: absolute, problem: problem))
    }
    return page.firstOmittedLink.map(omitting) ?? findings
  }

  /// Judges a link that could not be parsed. Returns nil if it has a scheme other than HTTP, or is excluded.
  private func problem(ofInvalid text: String) -> LinkProblem? {
    let bytes = Array(text.utf8)
    let scheme = bytes.prefix { $0.isLetter || $0.isDigit || "+-.".utf8.contains($0) }
    guard bytes.dropFirst(scheme.count).first != .colon || ["http", "https"].contains(scheme.lowercased) else {
      return nil
    }
    var steps = CrawlLimits.stepsPerURL
    for pattern in exclude where (try? pattern.firstMatch(in: bytes.span, groups: 0, stepsLeft: &steps)) != nil {
      return nil
    }
    // `ParsedURL` refuses the host names that need Unicode normalization.
    return bytes.allSatisfy { $0 < 0x80 } ? .dead("not a valid URL") : .unchecked("the URL could not be parsed")
  }

  private func problem(of link: ParsedURL, _ skipReasons: [OnceKey: SkipReason]) -> LinkProblem? {
    guard let url = CrawlURL(link) else { return nil }
    var chain: [LinkTargets.Redirect] = []
    guard let problem = follow(url, skippedFor: skipReasons[url.exactKey], fragment: link.fragment, &chain) else {
      return nil
    }
    guard let last = chain.last else { return problem }
    let reason = "redirects to \(last.location ?? "another URL"): \(problem.reason)"
    return LinkProblem(verdict: problem.verdict, reason: reason)
  }

  /// Follows the recorded redirects from `url`, and returns the problem at their end, or nil if there is none to
  /// report.
  ///
  /// - Parameters:
  ///   - firstReason: why the linking page's task has skipped `url`, if it has.
  ///   - chain: receives the redirects that lead to the problem.
  private func follow(
    _ url: CrawlURL, skippedFor firstReason: SkipReason?, fragment: String?,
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
      case .page(let page):
        guard let fragment, !chain.contains(where: \.replacesFragment) else { return nil }
        return targets.anchors.problem(of: fragment, in: page)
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
  private func isExcluded(_ url: CrawlURL?) -> Bool {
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
