import JSON

/// Limits how many children of one site a batch takes.
package struct SiteQuota: Equatable, Sendable {
  /// The reason under which the batch counts the children that exceed it.
  package static let reason = "max_pages_per_site"

  package let site: OnceKey
  package let limit: Int
  /// Identifies a task that has turned out to be a redirect to this child. Its slot is freed, once, even if the batch
  /// already has the child.
  package let replaced: OnceKey?

  package init(site: OnceKey, limit: Int, replaced: OnceKey? = nil) {
    self.site = site
    self.limit = limit
    self.replaced = replaced
  }

  /// Reads `[SITE,LIMIT]` or `[SITE,LIMIT,REPLACED]`.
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
