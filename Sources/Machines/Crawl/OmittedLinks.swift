package import JSON
package import Messages

/// The sites to which a page links with URLs that are not in the response cache. Used by an offline crawl, which reads
/// only from the cache.
package struct OmittedLinks: Sendable {
  /// The name of the member in the task's result value. Only the command-line tool reads it.
  package static let field = "crawl.omitted"

  /// Contains only origins that belong to the crawl.
  private var origins: [String] = []

  init() {}

  package init(json: JSONValue) { origins = (json["origins"]?.elements ?? []).compactMap(\.string) }

  package var json: JSONValue { .object { $0.member("origins", origins) } }

  /// The `CrawlURL.siteKey` of each origin.
  package var sites: [OnceKey] { origins.map { CrawlURL.siteKey(ofOrigin: ArraySlice($0.utf8)) } }

  mutating func add(_ site: CrawlSite) { if !origins.contains(site.name) { origins.append(site.name) } }
}
