package import JSON

/// The URLs that one task has found, by what became of them: the member `crawl_links` of its value, if the crawl has
/// `list_links`.
package struct LinkReport: Sendable {
  package static let field = "crawl_links"
  /// The group of URLs that the batch takes, unless it has one with the same key or has reached `max_pages`.
  package static let offered = "offered"
  /// The same for URLs that an `include` pattern exempts from the duplicate rules.
  package static let included = "included"

  package private(set) var isTruncated = false
  private var groups: [String: [String]] = [:]
  private var byteCount = 0

  package var isEmpty: Bool { groups.isEmpty }

  /// - Parameter group: `offered`, `included`, or the name of a `SkipReason`.
  mutating func add(_ url: CrawlURL, to group: String) {
    byteCount += url.bytes.count + 3
    guard byteCount <= CrawlLimits.reportBytes else { return isTruncated = true }
    groups[group, default: []].append(url.text)
  }

  package var json: JSONValue {
    .object { object in for (group, urls) in groups.sorted(by: { $0.key < $1.key }) { object.member(group, urls) } }
  }
}
