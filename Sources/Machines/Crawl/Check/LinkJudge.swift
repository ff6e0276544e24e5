import HTTP
package import JSON
import Messages
package import Pattern

/// Joins the links of a crawl's pages with the results for their URLs.
///
/// A node sees one page, and the batch requests each URL once, so only all results together show every page that has a
/// dead link. It keeps no links: the caller passes each page again after the last result.
package struct LinkJudge {
  package struct Finding: Equatable, Sendable {
    /// Absolute, unless it is not a valid URL.
    package let link: String
    package let problem: LinkProblem
  }

  /// Each task follows `CrawlLimits.redirects` at most, but the chains of several may join.
  private static let longestChain = 20

  /// Whether the crawl has ended. Until then, a link without a result has no finding.
  package var isComplete = false
  private let exclude: [Pattern]
  private var targets = LinkTargets()

  /// - Parameter exclude: for the links that are not valid URLs. The nodes match the others.
  package init(exclude: [Pattern]) { self.exclude = exclude }

  package mutating func add(_ result: JSONValue, _ evidence: LinkEvidence) { targets.add(result, evidence) }

  /// One for each different link of the page that is not fine.
  package func findings(in page: LinkEvidence) -> [Finding] {
    let base = BaseURL(page: page.base ?? "", declared: nil)
    let skipReasons = page.skipReasons
    var reported: Set<OnceKey> = []
    var findings: [Finding] = []
    // Every link is at least as long as its base, so a long one would multiply the page's size.
    var bytesLeft = 2 * CrawlLimits.childBytes
    for text in page.links {
      guard bytesLeft > 0 else {
        return findings + [Finding(link: text, problem: .unchecked("its page has too many links from this one on"))]
      }
      let link = base.url(of: text)?.withoutCredentials
      bytesLeft -= link?.bytes.count ?? CrawlLimits.urlBytes
      guard let problem = link.map({ problem(of: $0, skipReasons) }) ?? problem(ofInvalid: text),
        case let absolute = link?.text ?? text, reported.insert(OnceKey(absolute.utf8)).inserted
      else { continue }
      findings.append(Finding(link: absolute, problem: problem))
    }
    return findings
  }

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
    let address = LinkTargets.Address(url)
    var chain: [LinkTargets.Redirect] = []
    guard let problem = follow(address, skippedFor: skipReasons[address.exact], fragment: link.fragment, &chain) else {
      return nil
    }
    guard let last = chain.last else { return problem }
    let reason = "redirects to \(last.location ?? "another URL"): \(problem.reason)"
    return LinkProblem(verdict: problem.verdict, reason: reason)
  }

  /// - Parameter chain: gets the redirects that lead to the problem.
  private func follow(
    _ start: LinkTargets.Address, skippedFor firstReason: SkipReason?, fragment: String?,
    _ chain: inout [LinkTargets.Redirect]
  ) -> LinkProblem? {
    var visited: [OnceKey] = []
    while chain.count <= Self.longestChain {
      let address = chain.last?.target ?? start
      let skipReason = chain.isEmpty ? firstReason : chain.last?.skipReason
      guard skipReason != .excluded else { return nil }
      // `/a?utm_source=x` may redirect to `/a`, which is no loop although both are one page to the duplicate rules.
      guard let (key, outcome) = targets[address], key == address.exact || !visited.contains(key) else {
        if skipReason == .redirects { break }
        guard let skipReason else { return isComplete ? .unchecked("the crawl reached --max-pages before it") : nil }
        return LinkProblem(skippedFor: skipReason)
      }
      guard !visited.contains(key) else { return endless(chain, "a redirect loop") }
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
    return endless(chain, "too many redirects")
  }

  private func endless(_ chain: [LinkTargets.Redirect], _ cause: String) -> LinkProblem {
    chain.contains(where: \.setsCookie) ? .unchecked("\(cause), which a browser's cookies may end") : .dead(cause)
  }
}
