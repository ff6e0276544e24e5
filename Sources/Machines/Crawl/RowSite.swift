package import JSON

/// The site of one input row, in a crawl that treats each row as a separate site. It holds the origin, its aliases
/// (other origins of the same site, such as the `www` variant), and the start URLs that set cookies (`CookieSources`).
///
/// The batch's context (data that all its tasks share) is sent with every shard, so it cannot describe each site.
/// Instead, the start URL's tasks collect these facts, and every later task of the site carries them.
package struct RowSite: Equatable, Sendable {
  let json: JSONValue

  /// - Parameter followsActions: whether to follow links that may log out or change data. This depends on the row,
  ///   whose URL may contain an API key.
  package init(origin: String, followsActions: Bool) {
    json = .object {
      $0.member("origins", [origin])
      if !followsActions { $0.member("follow_actions", false) }
    }
  }

  init(json: JSONValue) { self.json = json }

  var followsActions: Bool { json["follow_actions"]?.bool != false }

  /// The row's origin, followed by its aliases. None has robots.txt rules yet.
  package var sites: [CrawlSite] {
    // The bound allows for the row's origin and one alias for each URL of a redirect chain.
    let urls = origins.prefix(CrawlLimits.redirects + 2).compactMap { CrawlURL($0) }
    guard let first = urls.first.map({ CrawlSite(origin: $0.origin, isStart: true) }) else { return [] }
    return [first] + urls.dropFirst().compactMap(first.alias)
  }

  private var origins: [String] { json["origins"]?.elements?.compactMap(\.string) ?? [] }

  func adding(_ alias: CrawlSite) -> RowSite {
    let list = JSONValue.writing { $0.array { list in for origin in origins + [alias.name] { list.string(origin) } } }
    return RowSite(json: json.setting("origins", to: list))
  }

  /// - Parameter members: the JSON members that record start URLs with cookies, from `CookieSources.changes`.
  package func adding(cookieSources members: JSONValue) -> RowSite { RowSite(json: json.appending(membersOf: members)) }
}
