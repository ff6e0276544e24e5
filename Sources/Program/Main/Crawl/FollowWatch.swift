import Crawl
import Fetch
import Flags
import JSON

/// Detects that a crawl with `--follow` may have ended early, because a CSS selector matched no link or because the
/// crawl skipped matched links.
struct FollowWatch {
  private let selectors: [String]
  /// The skip reasons that may surprise the user, each with advice on how to avoid it.
  private var fixes: [(reason: SkipReason, fix: String)] = [
    (.scope, "--within widens the scope"), (.nofollow, "for your own site, use --ignore-robots"),
    (.robots, "for your own site, use --ignore-robots"),
  ]
  /// Where the skipped links came from, for the warning. With `--sitemap` it names both possible sources, because a
  /// batch does not count skipped URLs by source.
  private let source: String
  /// The indexes into `selectors` of the selectors that have not matched a link yet.
  private var unmatched: [Int]
  /// The number of pages searched while at least one selector was still unmatched.
  private(set) var searchedPages = 0

  init(_ flags: ScannedFlags) {
    selectors = flags.values(.follow)
    unmatched = Array(selectors.indices)
    source = flags.has(.sitemap) ? "--follow or of a sitemap" : "--follow"
    if !flags.has(.depth) { fixes.append((.depth, "--depth raises the limit")) }
  }

  var isWatching: Bool { !unmatched.isEmpty }

  mutating func reset() {
    unmatched = Array(selectors.indices)
    searchedPages = 0
  }

  mutating func observe(_ result: JSONValue) {
    // `matches` has one Boolean for each selector: whether it matched a link on this page.
    guard isWatching, let matches = result["value"]?[LinkSelectors.field]?.elements, matches.count == selectors.count
    else { return }
    searchedPages += 1
    unmatched.removeAll { matches[$0].bool == true }
  }

  /// - Parameter listing: advice on how to list the skipped URLs.
  func warnings(isComplete: Bool, skipped counts: [(reason: String, count: Int)], listing: String) -> [Notice] {
    var notices: [Notice] = []
    if isComplete, isWatching {
      let flags = unmatched.map { "--follow '\(Table.printable(selectors[$0]))'" }.joined(separator: " and ")
      let advice = "check the selector and its href against the page's source, because scripts do not run"
      let text = "\(flags) matched no link on \(Quantity.counted(searchedPages, "page")); \(advice)"
      notices.append(.warning(code: "no_link", text))
    }
    // Warn about skipped links, because the user asked to follow them, and each may be the only path to the later pages
    // of a list.
    let causes = fixes.compactMap { reason, fix in
      counts.first { $0.reason == reason.rawValue }.map { "\($0.reason): \($0.count), \(fix)" }
    }
    guard !causes.isEmpty else { return notices }
    let text = "links of \(source) were skipped (\(causes.joined(separator: "; "))); \(listing)"
    return notices + [.warning(code: "unfollowed_links", text)]
  }
}
