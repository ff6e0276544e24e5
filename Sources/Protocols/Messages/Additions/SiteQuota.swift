import JSON

/// The per-site page limit that accompanies a child task.
///
/// A finished task can add child tasks to its batch, as a crawl does for each link on a page. The batch counts the
/// children of each site, and skips a child whose site has reached `limit`.
package struct SiteQuota: Equatable, Sendable {
  /// The reason that the batch records when it skips a child that exceeds the quota.
  package static let skipReason = "max_pages_per_site"

  /// A 64-bit hash that identifies the child's site.
  package let site: OnceKey
  package let limit: Int
  /// If the child is the target of a redirect, the 64-bit hash that identifies the task that was redirected. That task
  /// then stops counting toward the limit. The count is reduced for it exactly once, even if the child is dropped as a
  /// duplicate.
  package let replaced: OnceKey?

  package init(site: OnceKey, limit: Int, replaced: OnceKey? = nil) {
    self.site = site
    self.limit = limit
    self.replaced = replaced
  }

  /// Parses `[SITE,LIMIT]` or `[SITE,LIMIT,REPLACED]`.
  init?(json: JSONValue) {
    guard let parts = json.elements, parts.count >= 2, let site = OnceKey(json: parts[0]), let limit = parts[1].int,
      limit > 0
    else { return nil }
    self.init(site: site, limit: limit, replaced: parts.count > 2 ? OnceKey(json: parts[2]) : nil)
  }

  func write(into writer: inout JSONWriter) {
    writer.array { list in
      site.write(into: &list)
      list.int(limit)
      replaced?.write(into: &list)
    }
  }
}
