package import JSON

/// The URLs that one task of a crawl has found, grouped by what happened to them. If the crawl has `list_links`, this
/// is the `crawl_links` member of the task's result value.
package struct LinkReport: Sendable {
  package static let field = "crawl_links"
  /// The group of URLs that were offered to the batch. The batch accepts each, unless it is a duplicate or `max_pages`
  /// is reached.
  package static let offered = "offered"
  /// Like `offered`, but for URLs that an `include` pattern exempts from the duplicate rules.
  package static let included = "included"

  package private(set) var isTruncated = false
  private var groups: [String: [String]] = [:]
  private var byteCount = 0

  package var isEmpty: Bool { groups.isEmpty }

  /// - Parameter group: `offered`, `included`, or the name of a `SkipReason`.
  mutating func add(_ url: CrawlURL, to group: String) {
    // The 3 bytes are the quotes and the comma in JSON.
    byteCount += url.bytes.count + 3
    guard byteCount <= CrawlLimits.reportBytes else { return isTruncated = true }
    groups[group, default: []].append(url.text)
  }

  package var json: JSONValue {
    .object { object in for (group, urls) in groups.sorted(by: { $0.key < $1.key }) { object.member(group, urls) } }
  }
}
