package import JSON
package import Messages

/// The sites to which a page of an offline crawl has links that are not in the cache.
package struct OmittedLinks: Sendable {
  /// The member of the value, which only the command reads.
  package static let field = "crawl.omitted"

  /// At most the crawl's own.
  private var origins: [String] = []

  init() {}

  package init(json: JSONValue) { origins = (json["origins"]?.elements ?? []).compactMap(\.string) }

  package var json: JSONValue { .object { $0.member("origins", origins) } }

  /// As `CrawlURL.siteKey`.
  package var sites: [OnceKey] { origins.map { CrawlURL.siteKey(ofOrigin: ArraySlice($0.utf8)) } }

  mutating func add(_ site: CrawlSite) { if !origins.contains(site.name) { origins.append(site.name) } }
}
