package import JSON

/// The site of one row in a crawl with separate sites: its origin, the aliases of that, and its `CookieSources`.
///
/// The batch's context travels with every shard, so it cannot describe each site. Instead, the start URL's tasks
/// collect these facts, and every later step of the site carries them.
package struct RowSite: Equatable, Sendable {
  let json: JSONValue

  /// - Parameter followsActions: depends on the row, whose URL may have a key.
  package init(origin: String, followsActions: Bool) {
    json = .object {
      $0.member("origins", [origin])
      if !followsActions { $0.member("follow_actions", false) }
    }
  }

  init(json: JSONValue) { self.json = json }

  var followsActions: Bool { json["follow_actions"]?.bool != false }

  /// The row's origin, and then its aliases. None has rules yet.
  package var sites: [CrawlSite] {
    let urls = origins.prefix(CrawlLimits.redirects + 2).compactMap { CrawlURL($0) }
    guard let first = urls.first.map({ CrawlSite(origin: $0.origin, isStart: true) }) else { return [] }
    return [first] + urls.dropFirst().compactMap(first.alias)
  }

  private var origins: [String] { json["origins"]?.elements?.compactMap(\.string) ?? [] }

  func adding(_ alias: CrawlSite) -> RowSite {
    let list = JSONValue.writing { $0.array { list in for origin in origins + [alias.name] { list.string(origin) } } }
    return RowSite(json: json.setting("origins", to: list))
  }

  /// - Parameter members: as `CookieSources.changes` gives them.
  package func adding(cookieSources members: JSONValue) -> RowSite { RowSite(json: json.appending(membersOf: members)) }
}
