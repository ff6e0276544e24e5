import Clockwork
import Fetch
import JSON
import Messages

/// Finds the output rows of `--each`, which are the items (repeated elements) that its selector matches on each page. A
/// page has no row of its own, so this type also collects warnings about pages, such as dead links.
struct ItemFinder: RowFinder {
  private static let maxRememberedPages = 1_000_000

  /// Counts the pages with one kind of problem, and keeps the first as an example.
  private struct Tally {
    var count = 0
    var example = ""

    mutating func add(_ name: String) {
      if count == 0 { example = String(name.prefix(2_048)) }
      count += 1
    }

    /// Nil if there is no such page.
    func text(_ finding: String) -> String? {
      let pages = count == 1 ? example : "\(count.counted("page")), such as \(example),"
      return count == 0 ? nil : "\(pages) \(finding)".printable
    }
  }

  /// Only a crawl is checked for repeated pages, because it may find one list under several URLs. The URLs of `run` are
  /// the user's choice.
  private let isCrawl: Bool
  /// The hashes of the item lists of earlier pages.
  private var seen: Set<UInt64> = []
  private var hasItems = false
  /// Pages that were fetched without `--each`.
  private var unsearched = Tally()
  /// First pages on which the selector matched nothing.
  private var empty = Tally()
  private var deadLinks = Tally()
  /// Crawled pages that have neither items nor a link to follow.
  private var deadEnds = Tally()
  private var repeated = Tally()

  init(isCrawl: Bool) { self.isCrawl = isCrawl }

  /// Returns the column name for a member of the page, such as `url`. It is prefixed with `page_` until it differs from
  /// all `names`.
  static func pageColumn(_ member: String, avoiding names: [String]) -> String {
    sequence(first: member) { "page_" + $0 }.first { !names.contains($0) } ?? member
  }

  mutating func rows(in value: JSONValue, members: [String: JSONValue], of name: String) -> JSONValue? {
    guard let items = members[ItemSelectors.field], items.kind == .array else {
      // No items are expected from a crawl's robots.txt, or from the page that follows the last page of a paginated
      // list.
      if (members["page_end"] ?? members["crawl"]) == nil { unsearched.add(name) }
      return nil
    }
    var count = 0
    items.forEachElement { _ in count += 1 }
    hasItems = hasItems || count > 0
    if count == 0, members["page"]?.int ?? 1 == 1 { empty.add(name) }
    guard isCrawl else { return items }
    if members["status"]?.int ?? 0 >= 400 { deadLinks.add(name) }
    // The array says for each `follow` selector whether it matched a link.
    if count == 0, members[LinkSelectors.field]?.elements?.contains(where: { $0.bool == true }) == false {
      deadEnds.add(name)
    }
    // Two pages with a single item may legitimately be equal.
    if count > 1, seen.count < Self.maxRememberedPages, !seen.insert(TaskKey(items.bytes).hash).inserted {
      repeated.add(name)
    }
    return items
  }

  func sharedMembers(by rows: JSONValue, members: [String: JSONValue]) -> JSONValue {
    let names = rows.at(JSONPointer(tokens: ["0"]))?.members?.map(\.key.string) ?? []
    return .object {
      $0.member(Self.pageColumn("url", avoiding: names), members["url"] ?? .null)
      $0.member(Self.pageColumn(PageChange.field, avoiding: names), ifPresent: members[PageChange.field])
    }
  }

  var hasResultWithoutRows: Bool { empty.count > 0 || unsearched.count > 0 }

  /// Most pages of a crawl may have no items. If none has any, `SelectorWatch` warns.
  var notes: [String] { isCrawl || !hasItems ? [] : [empty.text("had no items")].compactMap(\.self) }

  var warnings: [(code: String, text: String)] {
    // Escape the URL for a regular expression within single shell quotes.
    let escapedURL = repeated.example.map { $0 == "'" ? "." : "\\.^$|?*+()[]{}".contains($0) ? "\\\($0)" : "\($0)" }
    let findings = [
      ("rows_mismatch", unsearched.text("ran without --each, and gave no rows; --fresh sends every request again")),
      ("dead_links", deadLinks.text("could not be found, and gave no rows")),
      (
        "dead_end",
        hasItems ? deadEnds.text("had neither items nor a link to follow; a login or an error may hide the rest") : nil
      ),
      (
        "repeated_items",
        repeated.text(
          "had the same items as an earlier page; --exclude '^\(escapedURL.joined())$' skips it and its links")
      ),
    ]
    return findings.compactMap { code, text in text.map { (code, $0) } }
  }
}
