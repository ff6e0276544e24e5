import HTTP
import JSON
package import Messages

/// An origin that a crawl visits, with the rules from its robots.txt. It is the origin of a start URL or of a URL
/// prefix in the crawl's scope, or an alias of one (see `alias(at:)`).
package struct CrawlSite: Sendable {
  package let origin: [UInt8]
  /// Whether the site gets the task's credentials: a start URL has this origin, or has redirected to it from `http`.
  package let isStart: Bool
  /// For an alias, the origin of the start URL that has redirected to it. It has the scope of that origin.
  package private(set) var aliasOf: [UInt8]?
  package var rules = RobotsRules([])
  /// `Crawl-delay`, in seconds.
  package var delay: Double?
  /// Why robots.txt could not be read, which forbids the whole site (RFC 9309, section 2.3.1.4).
  package var failure: String?

  package init(origin: String, isStart: Bool) {
    self.origin = Array(origin.utf8)
    self.isStart = isStart
  }

  init(json: JSONValue) {
    self.init(origin: json["origin"]?.string ?? "", isStart: json["start"]?.bool == true)
    aliasOf = json["alias_of"]?.string.map { Array($0.utf8) }
    rules = RobotsRules(text: json["rules"]?.string ?? "")
    delay = json["delay_s"]?.double
    failure = json["failure"]?.string
  }

  package var name: String { String(decoding: origin, as: UTF8.self) }

  /// Identifies the site's page quota (`max_pages_per_site`), which its aliases share.
  package var key: OnceKey { CrawlURL.siteKey(ofOrigin: (aliasOf ?? origin)[...]) }

  /// Returns the alias at `url`: the same site under another origin, with or without `www`, or over `https`. Returns
  /// nil if the URL's origin is not such an alias.
  package func alias(at url: CrawlURL) -> CrawlSite? {
    guard isStart, aliasOf == nil, !url.originBytes.elementsEqual(origin), let source = ParsedURL(origin),
      let target = ParsedURL(url.bytes), source.host.trimmingPrefix("www.") == target.host.trimmingPrefix("www."),
      source.port == target.port || (source.scheme, target.scheme) == ("http", "https")
    else { return nil }
    var alias = CrawlSite(origin: url.origin, isStart: CredentialScope.extends(from: source, to: target))
    alias.aliasOf = origin
    return alias
  }

  func write(into writer: inout JSONWriter) {
    writer.object { site in
      site.member("origin", name)
      site.member("start", isStart)
      site.member("alias_of", ifPresent: aliasOf.map { String(decoding: $0, as: UTF8.self) })
      site.member("rules", rules.text)
      site.member("delay_s", ifPresent: delay)
      site.member("failure", ifPresent: failure)
    }
  }
}
