import JSON

/// A limit on the number of child tasks (tasks added by results, as in a crawl) that a batch accepts for one site.
package struct SiteQuota: Equatable, Sendable {
  /// The reason that the batch records when it skips a child that exceeds the quota.
  package static let skipReason = "max_pages_per_site"

  /// The hash that identifies the site.
  package let site: OnceKey
  package let limit: Int
  /// The deduplication key of an earlier task whose URL redirected to this child's URL. The child replaces that task,
  /// so the earlier task stops counting toward the quota. It is subtracted from the count exactly once, even if the
  /// child is dropped as a duplicate.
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
