import Crawl
import Fetch
import Flags
import JSON

/// Notices that `--follow` has ended a crawl early: a selector has found no link, or a rule has forbidden one.
struct FollowWatch {
  private let selectors: [String]
  /// The reasons for skipping that the user may not expect, with their fixes.
  private var fixes: [(reason: SkipReason, fix: String)] = [
    (.scope, "--within widens the scope"), (.nofollow, "for your own site, use --ignore-robots"),
    (.robots, "for your own site, use --ignore-robots"),
  ]
  /// A batch counts its skipped URLs without their source.
  private let source: String
  /// Indexes of `selectors`.
  private var unmatched: [Int]
  /// The pages on which the selectors were tried, while one had no link.
  private(set) var searchedPages = 0

  init(_ flags: ScannedFlags) {
    selectors = flags.values("follow")
    (unmatched, source) = (Array(selectors.indices), flags.has("sitemap") ? "--follow or of a sitemap" : "--follow")
    if !flags.has("depth") { fixes.append((.depth, "--depth raises the limit")) }
  }

  var isWatching: Bool { !unmatched.isEmpty }

  mutating func reset() { (unmatched, searchedPages) = (Array(selectors.indices), 0) }

  mutating func observe(_ result: JSONValue) {
    guard isWatching, let matches = result["value"]?[LinkSelectors.field]?.elements, matches.count == selectors.count
    else { return }
    searchedPages += 1
    unmatched.removeAll { matches[$0].bool == true }
  }

  /// - Parameter listing: tells how to see the skipped URLs.
  func warnings(isComplete: Bool, skipped counts: [(reason: String, count: Int)], listing: String) -> [Notice] {
    var notices: [Notice] = []
    if isComplete, isWatching {
      let flags = unmatched.map { "--follow '\(Table.printable(selectors[$0]))'" }.joined(separator: " and ")
      let advice = "check the selector and its href against the page's source, because scripts do not run"
      let text = "\(flags) matched no link on \(Quantity.counted(searchedPages, "page")); \(advice)"
      notices.append(.warning(code: "no_link", text))
    }
    // The user has asked for these links, and each may be the only way to the rest of a list.
    let causes = fixes.compactMap { reason, fix in
      counts.first { $0.reason == reason.rawValue }.map { "\($0.reason): \($0.count), \(fix)" }
    }
    guard !causes.isEmpty else { return notices }
    let text = "links of \(source) were skipped (\(causes.joined(separator: "; "))); \(listing)"
    return notices + [.warning(code: "unfollowed_links", text)]
  }
}
