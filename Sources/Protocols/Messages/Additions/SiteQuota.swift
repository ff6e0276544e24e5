import JSON

/// Limits how many children of one site a batch takes.
package struct SiteQuota: Equatable, Sendable {
  /// The reason under which the batch counts the children that exceed it.
  package static let reason = "max_pages_per_site"

  package let site: OnceKey
  package let limit: Int
  /// Children with the same claim count as one, like two start URLs of which one redirects to the other.
  package let claim: OnceKey?

  package init(site: OnceKey, limit: Int, claim: OnceKey? = nil) {
    self.site = site
    self.limit = limit
    self.claim = claim
  }

  /// Reads `[SITE,LIMIT]` or `[SITE,LIMIT,CLAIM]`.
  init?(json: JSONValue) {
    guard let parts = json.elements, parts.count >= 2, let site = OnceKey(json: parts[0]), let limit = parts[1].int,
      limit > 0
    else { return nil }
    self.init(site: site, limit: limit, claim: parts.count > 2 ? OnceKey(json: parts[2]) : nil)
  }

  func write(into writer: inout JSONWriter) {
    writer.array { list in
      site.write(into: &list)
      list.int(limit)
      claim?.write(into: &list)
    }
  }
}
