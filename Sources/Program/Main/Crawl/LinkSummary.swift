import Crawl
import JSON

/// Counts the findings of `--check-links` (dead links, and links that could not be checked). It also keeps a list of
/// them, grouped by page and short enough for a terminal or a CI log.
struct LinkSummary {
  private static let maxShownDead = 500
  private static let maxShownUnchecked = 20
  /// The maximum number of times that one link is listed, so that a dead link in a footer cannot crowd out the others.
  private static let maxPagesPerLink = 10
  private static let maxLinkLength = 500

  /// The number of dead links. A link counts once for each page that contains it.
  private(set) var dead = 0
  private var unchecked = 0
  private var hasDeadAnchor = false
  private let pages: Int
  private let hasReport: Bool
  private var lines: [String] = []
  private var shownByVerdict: [LinkProblem.Verdict: Int] = [:]
  /// How often each link has been listed, keyed by the result of `groupingKey(of:_:)`.
  private var shownByLink: [Substring: Int] = [:]
  private var examples: [LinkProblem.Verdict: String] = [:]

  init(pages: Int, hasReport: Bool) {
    self.pages = pages
    self.hasReport = hasReport
  }

  /// Whether the check failed. A check that read no page also fails, because it does not show that the links work.
  var hasFailed: Bool { dead > 0 || pages == 0 }

  mutating func add(_ findings: [LinkJudge.Finding], on page: String) {
    var group: [String] = []
    for finding in findings {
      let verdict = finding.problem.verdict
      if verdict == .dead { dead += 1 } else { unchecked += 1 }
      hasDeadAnchor = hasDeadAnchor || verdict == .dead && finding.problem.isMissingAnchor
      guard shownByVerdict[verdict] ?? 0 < (verdict == .dead ? Self.maxShownDead : Self.maxShownUnchecked),
        case let link = finding.link.prefix(Self.maxLinkLength), case let key = Self.groupingKey(of: finding, link),
        shownByLink[key] ?? 0 < Self.maxPagesPerLink
      else { continue }
      shownByVerdict[verdict, default: 0] += 1
      shownByLink[key, default: 0] += 1
      examples[verdict] = examples[verdict] ?? Table.printable("\(link) on \(page) (\(finding.problem.reason))")
      group.append("  \(Table.pad(verdict.rawValue, 9, .left))  \(link)  \(finding.problem.reason)")
    }
    if !group.isEmpty { lines += ([page] + group).map(Table.printable) }
  }

  /// Returns a grouping key that is equal for all links to the same missing page, regardless of their URL fragments.
  private static func groupingKey(of finding: LinkJudge.Finding, _ link: Substring) -> Substring {
    link.prefix { $0 != "#" } + " " + finding.problem.reason.prefix(maxLinkLength)
  }

  /// The summary for the terminal, without a trailing newline.
  var text: String {
    guard pages > 0 else { return "no link was checked, because no page could be read" }
    let hidden = dead + unchecked - shownByVerdict.values.reduce(0, +)
    let listing = hasReport ? "the file of --report lists all" : "--report FILE lists all"
    let overflow = hidden > 0 ? ["and \(Quantity.count(hidden)) more; \(listing)"] : []
    let advice = hasDeadAnchor ? ["if a script resolves a dead anchor, exempt it with --exclude-fragment REGEX"] : []
    let counts = "\(Quantity.count(dead)) dead, \(Quantity.count(unchecked)) unchecked"
    let total = "links on \(Quantity.counted(pages, "page")): \(counts)"
    return (lines + overflow + advice + [total]).joined(separator: "\n")
  }

  /// The value of `links` in the command's JSON summary.
  var json: JSONValue {
    .object {
      $0.member("pages", pages)
      $0.member("dead", dead)
      $0.member("unchecked", unchecked)
    }
  }

  /// Returns a warning with the count and an example of the links that have this verdict; nil if there are none.
  func warning(about verdict: LinkProblem.Verdict) -> Notice? {
    guard let example = examples[verdict] else { return nil }
    let count = Quantity.counted(verdict == .dead ? dead : unchecked, "\(verdict.rawValue) link")
    return .warning(code: "\(verdict.rawValue)_links", "\(count), such as \(example)")
  }
}
